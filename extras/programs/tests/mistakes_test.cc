// Each program here makes a classic mistake unless `is_correct` is true.
#include <algorithm>
#include <set>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lockstep/sim_kv.h"

namespace lockstep::sim {
namespace {

namespace this_process = kv::this_process;
namespace files = this_process::files;
using namespace std::chrono_literals;
using testing::HasSubstr;

// Adds a process that repeats `work` at random intervals until the faults have ended.
void AddWorker(Deployment& run, const std::string& name, const std::function<void(kv::Client&)>& work) {
  run.AddClient(name, [&run, work](const kv::ClientOptions& options) {
    const auto client = kv::Client::Connect(options).value();
    for (; !run.have_faults_ended(); this_process::Sleep(1ms * this_process::Random(400))) work(*client);
    return 0;
  });
}

int64_t NumberOf(const kv::GetResponse& response) { return response.record ? std::stoll(response.record->value) : 0; }

// Two workers take numbers from a counter. `take` returns the number, or 0 if it has got none.
void TakeNumbers(Deployment& run, const std::function<int64_t(kv::Client&)>& take) {
  auto& taken = run.Make<std::set<int64_t>>();
  for (const char* name : {"a", "b"}) {
    AddWorker(run, name, [&run, &taken, take](kv::Client& client) {
      const int64_t number = take(client);
      if (number != 0 && !taken.insert(number).second) run.Fail("Mistake", "a number was handed out twice");
    });
  }
}

int64_t Increment(kv::Client& client, const kv::GetResponse& read, bool is_guarded, const kv::Compare& guard) {
  kv::Transaction txn{.then = {kv::PutOp{"counter", std::to_string(NumberOf(read) + 1)}}};
  if (is_guarded) txn.when = {guard};
  const auto done = client.Txn(txn);
  return done.ok() && done->succeeded ? NumberOf(read) + 1 : 0;
}

void ActsAfterIsHeld(Deployment& run, bool is_correct) {
  TakeNumbers(run, [is_correct](kv::Client& client) -> int64_t {
    const auto lock = client.Lock("lock", {.ttl = 2s});
    if (!lock.ok()) return 0;
    const auto read = client.Get("counter");
    return read.ok() && lock->is_held() ? Increment(client, *read, is_correct, lock->Guard()) : 0;
  });
}

void ModifiesWithoutComparing(Deployment& run, bool is_correct) {
  TakeNumbers(run, [is_correct](kv::Client& client) -> int64_t {
    const auto read = client.Get("counter");
    if (!read.ok()) return 0;
    return Increment(client, *read, is_correct,
                     kv::Compare::ModRevision("counter", kv::Relation::kLess, read->revision + 1));
  });
}

void RepeatsAfterUnknown(Deployment& run, bool is_correct) {
  auto& orders = run.Make<int>();
  AddWorker(run, "shop", [&run, &orders, is_correct](kv::Client& client) {
    const std::string key = "order/" + std::to_string(++orders);
    kv::Transaction txn{.then = {kv::PutOp{key, "placed"}}};
    if (is_correct) txn.when = {kv::Compare::Missing(key)};
    while (!client.Txn(txn).ok()) this_process::Sleep(100ms);
    const auto read = client.Get(key);
    if (read.ok() && read->record.value().version > 1) run.Fail("Mistake", key + " was placed twice");
  });
}

void TakesUnknownForFailure(Deployment& run, bool is_correct) {
  auto& orders = run.Make<int>();
  auto& declined = run.Make<std::set<std::string>>();
  AddWorker(run, "shop", [&orders, &declined, is_correct](kv::Client& client) {
    const std::string key = "order/" + std::to_string(++orders);
    const auto put = client.Put(key, "placed");
    if (is_correct ? put.outcome() == kv::Outcome::kRefused : !put.ok()) declined.insert(key);
  });
  run.Eventually("Mistake", [&declined](kv::Client& client) {
    const auto all = client.Range(kv::KeyRange::Prefix("order/"));
    if (!all.ok()) return all.status();
    const auto is_declined = [&](const kv::Record& record) { return declined.contains(record.key); };
    return Require(std::ranges::none_of(all->records, is_declined), "a declined order was placed");
  });
}

// One process adds keys, and another counts them in a cache.
void CacheKeys(Deployment& run, bool watches_from_read, bool reads_again) {
  auto& added = run.Make<int>();
  auto& cached = run.Make<int64_t>();
  const kv::KeyRange keys = kv::KeyRange::Prefix("item/");
  AddWorker(run, "writer",
            [&added](kv::Client& client) { client.Put("item/" + std::to_string(++added), "").IgnoreError(); });
  run.AddClient("cache", [=, &cached](const kv::ClientOptions& options) {
    const auto client = kv::Client::Connect(options).value();
    const auto all = client->Range(keys);
    if (!all.ok()) return 1;
    cached = all->count;
    for (int64_t start = watches_from_read ? all->revision + 1 : 0;; start = 0) {
      auto watcher = client->Watch(keys, {.start_revision = start});
      if (!watcher.ok()) return 1;
      auto next = watcher->Next();
      for (; next.ok(); next = watcher->Next()) cached += std::ssize(next->events);
      if (reads_again || !absl::IsOutOfRange(next.status())) return 1;
    }
  });
  run.Eventually("Mistake", [keys, &cached](kv::Client& client) {
    const auto all = client.Range(keys, {.count_only = true});
    return all.ok() ? Require(all->count == cached, "the cache differs from the store") : all.status();
  });
}

void WatchesFromNow(Deployment& run, bool is_correct) { CacheKeys(run, is_correct, true); }

void IgnoresCompaction(Deployment& run, bool is_correct) { CacheKeys(run, true, is_correct); }

void TrustsASerializableRead(Deployment& run, bool is_correct) {
  auto& changed = run.Make<int64_t>();
  AddWorker(run, "admin", [&changed](kv::Client& client) {
    if (const auto put = client.Put("password", "new"); put.ok()) changed = put->revision;
  });
  AddWorker(run, "login", [&run, &changed, is_correct](kv::Client& client) {
    const int64_t required = changed;
    const auto read = client.Get("password", {.serializable = !is_correct});
    if (read.ok() && read->record && read->record->mod_revision < required)
      run.Fail("Mistake", "an old password works");
  });
}

void SplitsATransaction(Deployment& run, bool is_correct) {
  auto& files = run.Make<int>();
  AddWorker(run, "writer", [&files, is_correct](kv::Client& client) {
    const kv::PutOp inode{"inode/" + std::to_string(++files), ""}, name{"name/" + std::to_string(files), ""};
    using Steps = std::vector<kv::Transaction>;
    for (const auto& txn : is_correct ? Steps{{.then = {inode, name}}} : Steps{{.then = {inode}}, {.then = {name}}}) {
      while (!client.Txn(txn).ok()) this_process::Sleep(100ms);
    }
  });
  run.Eventually("Mistake", [](kv::Client& client) {
    const auto inodes = client.Range(kv::KeyRange::Prefix("inode/")),
               names = client.Range(kv::KeyRange::Prefix("name/"));
    return Require(inodes.ok() && names.ok() && inodes->count == names->count, "an inode has no name");
  });
}

void LocksWithoutALease(Deployment& run, bool is_correct) {
  AddWorker(run, "worker", [is_correct](kv::Client& client) {
    const auto lease = client.GrantLease(2s);
    if (!lease.ok()) return;
    const auto taken = client.Txn({.when = {kv::Compare::Missing("busy")},
                                   .then = {kv::PutOp{"busy", "", {.lease = is_correct ? lease->id : 0}}}});
    if (!taken.ok() || !taken->succeeded) return;
    this_process::Sleep(300ms);
    while (!client.Delete("busy").ok()) this_process::Sleep(100ms);
  });
  run.Eventually("Mistake", [](kv::Client& client) {
    const auto read = client.Get("busy");
    return Require(read.ok() && !read->record, "the lock is never released");
  });
}

void RegistersOnlyOnce(Deployment& run, bool is_correct) {
  run.AddClient("service", [is_correct](const kv::ClientOptions& options) {
    const auto client = kv::Client::Connect(options).value();
    const auto lease = client->GrantLease(2s);
    if (!lease.ok()) return 1;
    const auto kept = client->KeepAlive(lease->id);
    if (!kept.ok() || !client->Put("service", "address", {.lease = lease->id}).ok()) return 1;
    while (!is_correct || kept->is_alive()) this_process::Sleep(500ms);
    return 1;
  });
  run.Eventually("Mistake", [](kv::Client& client) {
    const auto read = client.Get("service");
    return Require(read.ok() && read->record, "the service is not registered");
  });
}

// Adds a process that answers calls at "server:1". `answer` returns nothing if the process must exit.
void AddServer(Deployment& run, const std::function<std::optional<std::string>(const std::string&)>& answer) {
  run.AddClient("server", [answer](const auto&) {
    const auto messenger = this_process::Messenger::Listen("server:1").value();
    while (const auto request = messenger->Receive(24h)) {
      const std::optional<std::string> reply = answer(request->bytes());
      if (!reply.has_value()) break;
      request->Reply(*reply).IgnoreError();
    }
    return 1;
  });
}

kv::Result<std::string> CallServer(const std::string& request) {
  static this_process::PerProcess<std::unique_ptr<this_process::Messenger>> messenger;
  if (*messenger == nullptr) *messenger = this_process::Messenger::Create().value();
  return (*messenger)->Call("server:1", request, 500ms);
}

// A server hands out the size of the file "count", which `save` makes one byte longer.
void CountInFile(Deployment& run, const std::function<bool(const std::string& content)>& save) {
  AddServer(run, [save](const std::string&) -> std::optional<std::string> {
    const std::string content = files::Read("count").value_or("") + "x";
    return save(content) ? std::optional(std::to_string(content.size())) : std::nullopt;
  });
  TakeNumbers(run, [](kv::Client&) { return std::stoll(CallServer("next").value_or("0")); });
}

void AcknowledgesBeforeTheSync(Deployment& run, bool is_correct) {
  CountInFile(run, [is_correct](const std::string& content) {
    if (!files::WriteAt("count", 0, content).ok() || !files::Sync(".").ok()) return false;
    if (is_correct) return files::Sync("count").ok();
    static this_process::PerProcess<this_process::Timer> flusher;
    *flusher = this_process::Timer::After(1ms, [] { files::Sync("count").IgnoreError(); });
    return true;
  });
}

void RenamesWithoutASync(Deployment& run, bool is_correct) {
  CountInFile(run, [is_correct](const std::string& content) {
    if (is_correct) return files::Replace("count", content).ok();
    return files::Write("new", content).ok() && files::Rename("new", "count").ok() && files::Sync(".").ok();
  });
}

void ObeysADeposedMaster(Deployment& run, bool is_correct) {
  auto& obeyed = run.Make<int64_t>();
  AddServer(run, [&, is_correct](const std::string& token) -> std::optional<std::string> {
    if (is_correct && std::stoll(token) < std::stoll(files::Read("token").value_or("0"))) return "deposed";
    if (is_correct && !files::Replace("token", token).ok()) return std::nullopt;
    if (std::exchange(obeyed, std::stoll(token)) > std::stoll(token))
      run.Fail("Mistake", "an older master's order was obeyed");
    return "obeyed";
  });
  for (const char* name : {"a", "b"}) {
    AddWorker(run, name, [&run](kv::Client& client) {
      const auto lock = client.Lock("master", {.ttl = 2s});
      for (; lock.ok() && lock->is_held() && !run.have_faults_ended(); this_process::Sleep(300ms))
        CallServer(std::to_string(lock->fencing_token())).IgnoreError();
    });
  }
}

void RetriesWhatIsNotIdempotent(Deployment& run, bool is_correct) {
  auto& paid = run.Make<std::set<std::string>>();
  AddServer(run, [&, is_correct](const std::string& bill) -> std::optional<std::string> {
    if (is_correct && files::Read(bill).ok()) return "known";
    if (is_correct && !files::Replace(bill, "").ok()) return std::nullopt;
    if (!paid.insert(bill).second) run.Fail("Mistake", "a bill was paid twice");
    return "paid";
  });
  AddWorker(run, "a", [&last = run.Make<int>()](kv::Client&) {
    for (const std::string bill = std::to_string(++last); !CallServer(bill).ok();) this_process::Sleep(100ms);
  });
}

void MeasuresALeaseOnTheWallClock(Deployment& run, bool is_correct) {
  const auto now = [is_correct] {
    return is_correct ? this_process::Now() : std::chrono::microseconds(this_process::WallTime());
  };
  auto& newest = run.Make<int64_t>();
  for (const char* name : {"a", "b"}) {
    AddWorker(run, name, [&, now](kv::Client& client) {
      const auto asked = now();
      const auto lease = client.GrantLease(2s);
      if (!lease.ok()) return;
      const auto taken =
          client.Txn({.when = {kv::Compare::Missing("owner")}, .then = {kv::PutOp{"owner", "", {.lease = lease->id}}}});
      for (; taken.ok() && taken->succeeded && now() < asked + 1s; this_process::Sleep(200ms)) {
        if (std::exchange(newest, taken->revision) > taken->revision) run.Fail("Mistake", "a former owner acts");
      }
    });
  }
}

// The only writer reads its counter once after each start.
void RestartsFromAStaleRead(Deployment& run, bool is_correct) {
  auto& taken = run.Make<std::set<int64_t>>();
  run.AddClient("writer", [&, is_correct](const kv::ClientOptions& options) {
    const auto client = kv::Client::Connect(options).value();
    const auto used = client->Range(kv::KeyRange::Prefix("used/"), {.serializable = !is_correct, .count_only = true});
    if (!used.ok()) return 1;
    for (int64_t next = used->count; !run.have_faults_ended(); this_process::Sleep(200ms)) {
      while (!client->Put("used/" + std::to_string(next), "").ok()) this_process::Sleep(200ms);
      if (!taken.insert(next++).second) run.Fail("Mistake", "a number was handed out twice");
    }
    return 0;
  });
}

void AppendsAfterAFailedAppend(Deployment& run, bool is_correct) {
  run.AddClient("writer", [&, is_correct](const auto&) {
    if (!files::Write("log", "").ok()) return 1;
    for (std::string written; !run.have_faults_ended(); this_process::Sleep(100ms)) {
      if (files::Append("log", "record").ok()) {
        written += "record";
        if (files::Read("log").value_or(written) != written) run.Fail("Mistake", "the log has a torn record");
      } else if (is_correct && !files::Truncate("log", written.size()).ok()) {
        return 1;
      }
    }
    return 0;
  });
}

void TrustsTheOrderOfMessages(Deployment& run, bool is_correct) {
  run.AddClient("sender", [&, &sent = run.Make<int>()](const auto&) {
    const auto messenger = this_process::Messenger::Create().value();
    for (; !run.have_faults_ended(); this_process::Sleep(100ms))
      messenger->Send("receiver:1", std::to_string(++sent)).IgnoreError();
    return 0;
  });
  run.AddClient("receiver", [&, is_correct](const auto&) {
    const auto messenger = this_process::Messenger::Listen("receiver:1").value();
    for (int newest = 0; !run.have_faults_ended();) {
      const auto message = messenger->Receive(1s);
      const int version = message.has_value() ? std::stoi(message->bytes()) : newest;
      if (is_correct && version < newest) continue;
      if (std::exchange(newest, version) > version) run.Fail("Mistake", "an old version has replaced a newer one");
    }
    return 0;
  });
}

struct Mistake {
  const char* name;
  void (*deploy)(Deployment&, bool is_correct);
};

class MistakeTest : public testing::TestWithParam<Mistake> {};

TEST_P(MistakeTest, IsCaughtAndItsCorrectionPasses) {
  const FuzzResult wrong = Fuzz([](Deployment& run) { GetParam().deploy(run, false); }, {.seeds = 200, .jobs = 1});
  EXPECT_THAT(wrong.failure, HasSubstr("FAILED: Mistake does not hold"));
  EXPECT_THAT(wrong.failure, testing::Not(HasSubstr("was not the same")));
  RecordProperty("seeds", std::to_string(wrong.seeds));
  const uint64_t seeds = std::max<uint64_t>(wrong.seeds, 50);
  EXPECT_THAT(Fuzz([](Deployment& run) { GetParam().deploy(run, true); }, {.seeds = seeds, .jobs = 1}), Passes());
}

INSTANTIATE_TEST_SUITE_P(Classic, MistakeTest,
                         testing::ValuesIn(std::vector<Mistake>{
                             {"ActsAfterIsHeld", ActsAfterIsHeld},
                             {"ModifiesWithoutComparing", ModifiesWithoutComparing},
                             {"RepeatsAfterUnknown", RepeatsAfterUnknown},
                             {"TakesUnknownForFailure", TakesUnknownForFailure},
                             {"WatchesFromNow", WatchesFromNow},
                             {"IgnoresCompaction", IgnoresCompaction},
                             {"TrustsASerializableRead", TrustsASerializableRead},
                             {"SplitsATransaction", SplitsATransaction},
                             {"LocksWithoutALease", LocksWithoutALease},
                             {"RegistersOnlyOnce", RegistersOnlyOnce},
                             {"AcknowledgesBeforeTheSync", AcknowledgesBeforeTheSync},
                             {"RenamesWithoutASync", RenamesWithoutASync},
                             {"ObeysADeposedMaster", ObeysADeposedMaster},
                             {"RetriesWhatIsNotIdempotent", RetriesWhatIsNotIdempotent},
                             {"MeasuresALeaseOnTheWallClock", MeasuresALeaseOnTheWallClock},
                             {"RestartsFromAStaleRead", RestartsFromAStaleRead},
                             {"AppendsAfterAFailedAppend", AppendsAfterAFailedAppend},
                             {"TrustsTheOrderOfMessages", TrustsTheOrderOfMessages},
                         }),
                         [](const auto& info) { return std::string(info.param.name); });

}  // namespace
}  // namespace lockstep::sim
