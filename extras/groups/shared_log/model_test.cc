// Compares the shared log with a model under random requests, disk errors, a full disk, kills and power losses.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/groups/shared_log/shared_log.h"
#include "gtest/gtest.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kGroups = 6;
constexpr const char* kKeys[] = {"", "a", "bootstrap"};

struct ModelLog {
  Term term = 0;
  NodeId voted_for;
  Log log;
  std::map<Index, Payload> commands;  // For a command in the DataStore, this holds only its checksum.

  bool IsOutside(Index index) const {
    return commands.contains(index) && commands.at(index).bytes.size() != log.At(index).bytes;
  }
  void TruncateAfter(Index last) {
    log.TruncateAfter(last);
    commands.erase(commands.upper_bound(last), commands.end());
  }
  friend bool operator==(const ModelLog&, const ModelLog&) = default;
};

struct ModelGroup {
  LoggedGroup::State state = LoggedGroup::State::kUnknown;
  NodeId replica;
  ModelLog log;
  SharedLog::Metadata metadata;

  friend bool operator==(const ModelGroup&, const ModelGroup&) = default;
};

using Model = std::vector<ModelGroup>;  // The vector is indexed by group id. Group 0 has only metadata.
using Change = std::function<void(Model&)>;

class RandomFaults final : public DiskFaults {
 public:
  explicit RandomFaults(Entropy& entropy) : entropy_(entropy) {}

  absl::Status OnWrite(const std::string&, uint64_t, size_t) override { return Draw(); }
  absl::Status OnSync(const std::string&) override { return Draw(); }
  absl::Status OnNames(const std::string&) override { return Draw(); }
  absl::Status OnRead(const std::string&, uint64_t, std::span<char> bytes) override {
    if (ShouldInjectFault() && !bytes.empty()) bytes[entropy_.Draw() % std::min<size_t>(bytes.size(), 1024)] ^= 4;
    return Draw();
  }
  uint64_t capacity_bytes() override { return capacity; }
  int64_t DelayMicros() override { return entropy_.DrawBetween(0, 300); }

  void Heal() {
    one_in = 0;
    operations_left = INT64_MAX;
    capacity = UINT64_MAX;
  }

  uint64_t one_in = 0;
  // The simulated process dies after this many file operations, even in the middle of background work or of Open.
  int64_t operations_left = INT64_MAX;
  uint64_t capacity = UINT64_MAX;

 private:
  bool ShouldInjectFault() { return one_in != 0 && entropy_.Draw() % one_in == 0; }
  absl::Status Draw() {
    if (--operations_left < 0) return absl::InternalError("the process is dead");
    if (!ShouldInjectFault()) return absl::OkStatus();
    return entropy_.Draw() % 2 == 0 ? absl::InternalError("I/O error") : absl::ResourceExhaustedError("no space");
  }

  Entropy& entropy_;
};

// Reached counts how often the test has exercised each notable situation. Each must occur for at least one seed.
struct Reached {
  uint64_t rewritten_bytes = 0;
  uint64_t released_segments = 0;
  uint64_t torn_tails = 0;
  uint64_t failures = 0;
  uint64_t failed_opens = 0;
  uint64_t unacknowledged_survivors = 0;
  uint64_t recreations = 0;
};

class ModelRun {
 public:
  ModelRun(uint64_t seed, Reached& reached) : entropy_(seed), reached_(reached) {
    options_.segment_bytes = 4096 << Below(2);
    options_.spare_bytes_max = Below(3) * 16384;
    options_.rewrite_step_bytes = 256 << Below(4);
    options_.mark_micros = 500;
    options_.retry_micros = 1000;
  }

  void Run() {
    files_ = std::make_unique<MemoryFiles>(disk_, clock_, faults_);
    ASSERT_TRUE(SharedLog::Create(*files_, entropy_, options_).ok());
    Restart();
    for (int step = 0; step < 1500 && !testing::Test::HasFailure(); ++step) Step();
    if (testing::Test::HasFailure()) return;
    faults_.Heal();
    CheckAtRest();
    Restart();
  }

 private:
  uint64_t Below(uint64_t bound) { return entropy_.Draw() % bound; }

  void Step() {
    // The groups with high numbers are nearly idle, so that garbage collection has to relocate their records.
    const uint64_t group = 1 + Below(Below(8) == 0 ? kGroups : 2);
    const uint64_t choice = Below(100);
    if (choice < 50) {
      Write(group);
    } else if (choice < 55) {
      SetMetadata(Below(4) == 0 ? SharedLog::kProcess : group);
    } else if (choice < 59) {
      Read(group);
    } else if (choice < 60) {
      Remove(1 + Below(kGroups));
    } else if (choice < 61) {
      if (!IsCommitting(group)) stores_.erase(group);
    } else if (choice < 63) {
      ChangeFaults();
    } else {
      clock_.Advance(static_cast<int64_t>(Below(Below(10) == 0 ? 3000 : 400)));
    }
    if (faults_.operations_left < 0 || Below(300) == 0) Restart();
  }

  void ChangeFaults() {
    const uint64_t choice = Below(8);
    faults_.Heal();
    if (choice == 0) faults_.one_in = 5 + Below(40);
    if (choice == 1) faults_.capacity = disk_.used_bytes() + Below(4096);
    if (choice == 2) faults_.operations_left = static_cast<int64_t>(Below(40));
    if (choice == 3) log_->RemoveSpares();
  }

  // ---- Submitting writes to the log and tracking them in the model.

  void Submit(Change change, const std::function<absl::Status(Completion)>& request) {
    const absl::Status status = request([this](const absl::Status& outcome) { Finish(outcome.ok()); });
    if (status.ok()) {
      pending_.push_back(std::move(change));
    } else {
      EXPECT_TRUE(absl::IsUnavailable(status)) << status;
    }
  }

  // Records the result of the oldest pending request in the model. The log completes requests in submission order.
  void Finish(bool succeeded) {
    ASSERT_FALSE(pending_.empty());
    if (succeeded) {
      pending_.front()(model_);
      failed_.clear();
    } else {
      failed_.push_back(pending_.front());
      ++reached_.failures;
    }
    pending_.pop_front();
  }

  ConfigurationEntry DrawConfiguration(Index index) {
    ConfigurationEntry entry{index, {}};
    entry.configuration.voters.insert({static_cast<uint32_t>(1 + Below(5)), 0});
    return entry;
  }

  SharedLog::Metadata DrawMetadata() {
    const char* const key = kKeys[Below(3)];
    return {{key, Below(4) == 0 ? "" : absl::StrCat(entropy_.Draw())}};
  }

  static void Merge(const SharedLog::Metadata& changes, SharedLog::Metadata& metadata) {
    for (const auto& [key, value] : changes) metadata[key] = value;
    std::erase_if(metadata, [](const auto& entry) { return entry.second.empty(); });
  }

  void Create(uint64_t group) {
    if (model_[group].state == LoggedGroup::State::kDestroyed) return;
    if (model_[group].state == LoggedGroup::State::kRemoved && Below(group > 2 ? 8 : 1) != 0) return;
    reached_.recreations += model_[group].state == LoggedGroup::State::kRemoved ? 1 : 0;
    const LogPosition base{Below(3), 1};
    const ConfigurationEntry configuration = DrawConfiguration(base.index);
    const SharedLog::Metadata metadata = DrawMetadata();
    ModelGroup created{LoggedGroup::State::kLive, {1, model_[group].replica.incarnation + 1}, {}, {}};
    created.log.log = Log(base, configuration);
    Merge(metadata, created.metadata);
    Submit([group, created](Model& model) { model[group] = created; },
           [&](Completion done) {
             return log_->CreateReplica(group, created.replica, base, configuration, metadata, std::move(done));
           });
  }

  void Remove(uint64_t group) {
    if (model_[group].state != LoggedGroup::State::kLive || IsCommitting(group)) return;
    stores_.erase(group);
    const bool destroys = group == kGroups;
    const ModelGroup tombstone{
        destroys ? LoggedGroup::State::kDestroyed : LoggedGroup::State::kRemoved, model_[group].replica, {}, {}};
    Submit([group, tombstone](Model& model) { model[group] = tombstone; },
           [&](const Completion& done) {
             return destroys ? log_->DestroyGroup(group, done) : log_->RemoveReplica(group, done);
           });
  }

  void SetMetadata(uint64_t group) {
    if (group != SharedLog::kProcess && model_[group].state != LoggedGroup::State::kLive) return;
    const SharedLog::Metadata metadata = DrawMetadata();
    Submit([group, metadata](Model& model) { Merge(metadata, model[group].metadata); },
           [&](Completion done) { return log_->SetMetadata(group, metadata, std::move(done)); });
  }

  bool IsCommitting(uint64_t group) const { return stores_.contains(group) && stores_.at(group)->committing(); }

  LogStore* StoreOf(uint64_t group) {
    if (stores_.contains(group)) return stores_.at(group).get();
    auto replica = log_->OpenReplica(group);
    if (!replica.ok()) return nullptr;
    EXPECT_TRUE(replica->stored.log == model_[group].log.log);
    return (stores_[group] = std::move(replica->log)).get();
  }

  void Write(uint64_t group) {
    if (model_[group].state != LoggedGroup::State::kLive) return Create(group);
    LogStore* const store = StoreOf(group);
    if (store == nullptr || store->committing()) return;
    ModelLog log = model_[group].log;
    for (uint64_t count = 1 + Below(3); count > 0; --count) Collect(*store, log);
    Submit([group, log](Model& model) { model[group].log = log; },
           [store](Completion done) {
             store->Commit(std::move(done));
             return absl::OkStatus();
           });
  }

  void Collect(LogStore& store, ModelLog& model) {
    Log& log = model.log;
    const Index within = log.base_index() + Below(log.last_index() - log.base_index() + 1);
    const uint64_t choice = Below(40);
    if (choice < 5) {
      model.voted_for = {static_cast<uint32_t>(Below(4)), 7};
      store.SaveVote(++model.term, model.voted_for);
    } else if (choice < 7) {
      store.Truncate(within);
      model.TruncateAfter(within);
    } else if (choice < 11) {
      store.Compact({within, *log.TermAt(within)}, log.ConfigurationAt(within));
      log.CompactTo(within);
      model.commands.erase(model.commands.begin(), model.commands.upper_bound(within));
    } else if (choice < 12) {
      // A compaction to a position that is not in the log discards all entries. A reset always does.
      const bool resets = Below(2) == 0;
      const LogPosition base{within + Below(3), resets ? *log.TermAt(within) : log.last_term() + 1};
      const ConfigurationEntry configuration = DrawConfiguration(base.index);
      resets ? store.Reset(base, configuration) : store.Compact(base, configuration);
      log = Log(base, configuration);
      model.commands.clear();
    } else {
      Append(store, model, choice < 15 ? within : log.last_index());
    }
  }

  void Append(LogStore& store, ModelLog& model, Index after) {
    const Term term = model.log.last_term() + Below(2);
    model.TruncateAfter(after);
    effect::AppendLog write{1, after + 1, {}, {}};
    std::vector<Payload> payloads;
    for (Index index = write.first, end = index + 1 + Below(3); index < end; ++index) {
      const uint64_t choice = Below(100);
      EntryMeta entry{term, 0, choice < 8 ? EntryKind::kNoOp : EntryKind::kCommand};
      if (choice >= 92) {
        entry.kind = EntryKind::kConfiguration;
        write.configurations.push_back(DrawConfiguration(index));
        model.log.Append(entry, write.configurations.back().configuration);
      } else if (entry.kind == EntryKind::kCommand) {
        entry.bytes = static_cast<uint32_t>(Below(choice == 8 ? 9000 : 150));
        Payload payload = MakePayload(SharedBytes(std::string(entry.bytes, static_cast<char>(entropy_.Draw()))));
        if (choice >= 86) payload.bytes = {};
        payloads.push_back(model.commands[index] = payload);
      }
      if (entry.kind != EntryKind::kConfiguration) model.log.Append(entry);
      write.entries.push_back(entry);
    }
    store.Append(write, std::move(payloads));
  }

  // A background read must return what was committed when it was issued, even if garbage collection runs meanwhile.
  void Read(uint64_t group) {
    if (!stores_.contains(group)) return;
    const ModelLog& model = model_[group].log;
    std::vector<Payload> expected;
    Index last = model.log.base_index();
    while (last < model.log.last_index() && !model.IsOutside(last + 1)) {
      if (model.commands.contains(++last)) expected.push_back(model.commands.at(last));
    }
    stores_.at(group)->ReadInBackground(model.log.first_index(), last, [this, expected](const auto& read) {
      if (read.ok()) {
        EXPECT_TRUE(*read == expected);
      } else {
        EXPECT_TRUE(faults_.one_in != 0 || faults_.operations_left < 0) << read.status();
      }
    });
  }

  // ---- Checks.

  ModelLog ObserveLog(uint64_t group) {
    auto replica = log_->OpenReplica(group);
    EXPECT_TRUE(replica.ok()) << replica.status();
    if (!replica.ok()) return {};
    ModelLog seen{replica->stored.term, replica->stored.voted_for, replica->stored.log, {}};
    for (const DataReference& outside : replica->stored.outside) {
      seen.commands[outside.position.index] = {{}, outside.crc32c};
    }
    for (Index index = seen.log.first_index(); index <= seen.log.last_index(); ++index) {
      if (seen.log.At(index).kind != EntryKind::kCommand || seen.commands.contains(index)) continue;
      const auto read = replica->log->Read(index, index);
      EXPECT_TRUE(read.ok()) << read.status();
      if (read.ok()) seen.commands[index] = read->at(0);
    }
    return seen;
  }

  Model Observe() {
    Model seen(kGroups + 1);
    for (uint64_t group = 0; group <= kGroups; ++group) {
      seen[group].state = log_->Find(group).state;
      seen[group].replica = log_->Find(group).replica;
      if (seen[group].state == LoggedGroup::State::kLive) seen[group].log = ObserveLog(group);
      for (const char* key : kKeys) {
        if (const auto value = log_->GetMetadata(group, key)) seen[group].metadata[key] = *value;
      }
    }
    return seen;
  }

  // Returns true if `seen` is a valid recovered state. Besides the acknowledged requests, it may include one
  // unacknowledged frame, which consists of consecutive failed and pending requests.
  bool IsPossible(const Model& seen) {
    if (seen == model_) return true;
    ++reached_.unacknowledged_survivors;
    failed_.insert(failed_.end(), pending_.begin(), pending_.end());
    for (size_t first = 0; first < failed_.size(); ++first) {
      Model model = model_;
      for (size_t next = first; next < failed_.size(); ++next) {
        failed_[next](model);
        if (model == seen) return true;
      }
    }
    return false;
  }

  void Stop() {
    if (log_ != nullptr) {
      reached_.rewritten_bytes += log_->stats().rewritten_bytes;
      reached_.released_segments += log_->stats().released_segments;
    }
    stores_.clear();
    log_.reset();
    files_.reset();
    const uint64_t kept_of_8 = Below(9);
    if (Below(3) != 0) disk_.Crash([this, kept_of_8] { return Below(8) < kept_of_8; });
    files_ = std::make_unique<MemoryFiles>(disk_, clock_, faults_);
  }

  void Restart() {
    do {
      Stop();
      faults_.Heal();
      const bool is_faulty = Below(2) == 0;
      if (is_faulty) faults_.one_in = 10 + Below(30);
      auto opened = SharedLog::Open(*files_, clock_, options_);
      ASSERT_TRUE(opened.ok() || is_faulty) << opened.status();
      reached_.failed_opens += opened.ok() ? 0 : 1;
      if (opened.ok()) log_ = *std::move(opened);
    } while (log_ == nullptr);
    faults_.Heal();
    reached_.torn_tails += log_->stats().torn_bytes > 0 ? 1 : 0;
    const Model seen = Observe();
    ASSERT_TRUE(IsPossible(seen));
    model_ = seen;
    failed_.clear();
    pending_.clear();
  }

  // Checks that on a healthy disk all requests end, the log's size is bounded by a multiple of its live bytes, and the
  // log stops writing.
  void CheckAtRest() {
    clock_.Advance(1'000'000);
    EXPECT_TRUE(pending_.empty());
    const SharedLogStats stats = log_->stats();
    clock_.Advance(1'000'000);
    EXPECT_EQ(log_->stats().syncs, stats.syncs);
    EXPECT_LE(stats.segments * options_.segment_bytes, 4 * stats.live_bytes + 8 * options_.segment_bytes);
    stores_.clear();
    EXPECT_TRUE(Observe() == model_);
  }

  MemoryEntropy entropy_;
  Reached& reached_;
  SharedLogOptions options_;
  MemoryClock clock_;
  MemoryDisk disk_;
  RandomFaults faults_{entropy_};
  std::unique_ptr<MemoryFiles> files_;
  std::unique_ptr<SharedLog> log_;
  std::map<uint64_t, std::unique_ptr<LogStore>> stores_;

  Model model_ = Model(kGroups + 1);  // Holds the effect of the acknowledged requests.
  std::vector<Change> failed_;        // Lists the requests that have failed since the last success.
  std::deque<Change> pending_;
};

TEST(SharedLogModel, KeepsExactlyWhatWasAcknowledged) {
  Reached reached;
  for (uint64_t seed = 1; seed <= 500 && !HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    ModelRun(seed, reached).Run();
  }
  EXPECT_GT(reached.rewritten_bytes, 500'000U);
  EXPECT_GT(reached.released_segments, 2000U);
  EXPECT_GT(reached.torn_tails, 50U);
  EXPECT_GT(reached.failures, 1000U);
  EXPECT_GT(reached.failed_opens, 200U);
  EXPECT_GT(reached.unacknowledged_survivors, 100U);
  EXPECT_GT(reached.recreations, 200U);
}

}  // namespace
}  // namespace lockstep::runtime
