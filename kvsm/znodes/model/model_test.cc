// These tests apply the same random commands to znodes::State and to the reference model, and compare all observable
// behaviour.
#include "kvsm/znodes/model/model.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvsm/znodes/model/generator.h"
#include "kvsm/znodes/model/log_model.h"
#include "kvsm/znodes/path.h"
#include "kvsm/znodes/schemes.h"
#include "kvsm/znodes/state.h"

namespace lockstep::znodes::model {
namespace {

using RowMap = std::map<std::string, std::string>;
using Seeds = std::vector<uint64_t>;

// A Transcript has one line for each call of an observer.
class Transcript final : public Observer {
 public:
  bool OnBatch(const BatchHeader& header) override {
    lines.push_back(absl::StrCat("batch of ", header.owner));
    return header.sequence % 8 != 0;
  }
  void OnOpen(OwnerId owner, const Open& open, int64_t epoch) override {
    lines.push_back(absl::StrCat("open ", open.session, " at ", owner, " epoch ", epoch));
  }
  void OnChange(const Change& change) override {
    std::string acl;
    JuteWriter(acl).Acls(change.acl);
    lines.push_back(absl::StrCat("change ", static_cast<int>(change.type), " ", std::string(change.path), " at ",
                                 change.zxid, " ", absl::CEscape(acl)));
  }
  void OnWrite(const Write& write, Error error, std::string_view body) override {
    lines.push_back(absl::StrCat("write ", static_cast<int>(write.op), " ", absl::CEscape(std::string(write.body)),
                                 " -> ", static_cast<int>(error), " ", absl::CEscape(std::string(body))));
    errors.insert(error);
  }
  void OnSessionEnded(SessionId session) override { lines.push_back(absl::StrCat("end ", session)); }

  std::vector<std::string> lines;
  std::set<Error> errors;
};

// Returns a visitor that adds rows to `rows`, and checks their order.
auto Collect(RowMap& rows) {
  return [&rows](std::string_view name, std::string_view value) {
    RC_ASSERT(!value.empty());
    if (!rows.empty()) RC_ASSERT(rows.rbegin()->first < name);
    rows.emplace(name, value);
  };
}

// A Comparison applies the same commands to three replicas: the model; a State that works in small steps and is
// repeatedly snapshotted and reloaded; and a State that is never interrupted or reloaded.
class Comparison {
 public:
  explicit Comparison(uint64_t seed, int damage_percent = 0) : damage_percent_(damage_percent) {
    Generator random(seed);
    work_.SetSlice(1 + random.Below(20));
    work_.SetThresholdDivisor(random.Chance(50) ? 1 : 1000);
    if (random.Chance(50)) Track();
  }

  void Step(uint64_t seed) {
    Generator random(seed);
    log_millis_ += random.Chance(90) ? random.Below(3) * 250 : random.Below(40) * 250;
    const uint64_t choice = random.Below(100);
    if (choice < 75) {
      ApplyBatch(random);
    } else if (choice < 88) {
      Expire();
    } else if (choice < 90) {
      // Sometimes decrease the commands' log timestamps, as happens after a cluster is restored.
      if (random.Chance(30)) log_millis_ = static_cast<int64_t>(random.Below(log_millis_ + 1));
      model_.ExtendLeases(log_millis_);
      sliced_->ExtendLeases(log_millis_);
      whole_.ExtendLeases(log_millis_);
    } else if (choice < 92) {
      const std::string servers = random.Chance(50) ? "server.1=a\nserver.2=b\n" : "server.1=a";
      model_.SetConfig(servers, expected_);
      sliced_->SetConfig(servers, &actual_);
      whole_.SetConfig(servers, nullptr);
    } else if (choice < 97) {
      views_.push_back({sliced_->Freeze(), RowsOf(whole_)});
    } else if (choice < 98) {
      Track();
    } else {
      Reload();
    }
    RC_ASSERT(actual_.lines == expected_.lines);
    actual_.lines.clear();
    expected_.lines.clear();
    ReadViews();
    if (is_tracking_ && random.Chance(50)) TakeChanges(/*all=*/random.Chance(50));
    CompareReads(random);
  }

  void Finish() {
    while (!views_.empty()) ReadViews();
    if (is_tracking_) TakeChanges(/*all=*/true);
    CompareAll();
    Reload();
    CompareAll();
  }

  const std::set<Error>& errors() const { return actual_.errors; }
  int interrupted_transactions() const { return interrupted_transactions_; }

 private:
  struct View {
    std::unique_ptr<State::Frozen> frozen;
    RowMap expected;
    RowMap read;
  };

  RowMap RowsOf(State& state) {
    RowMap rows;
    RC_ASSERT(!state.Freeze()->ReadSome(kvsm::Slice::Whole(work_), Collect(rows)));
    return rows;
  }

  std::string NextBatch(Generator& random) {
    // Include a negative session id, because it sorts first as a number but last in the names of stored rows.
    const auto small_id = [&] { return random.Chance(70) ? 1 + static_cast<int64_t>(random.Below(2)) : -1; };
    std::string batch;
    AppendBatchHeader({.no_space = random.Chance(2),
                       .owner = small_id(),
                       .sequence = static_cast<int64_t>(random.Below(100)),
                       .lease_millis = random.Chance(90) ? 2000 : 500,
                       .wall_millis = static_cast<int64_t>(random.Below(1'000'000))},
                      batch);
    // Each record is generated from a copy of the model that has applied the earlier records, so that they build on
    // each other.
    LogModel ahead = model_;
    const std::string header = batch;
    for (uint64_t count = random.Below(8); count > 0; --count) {
      const SessionId id = small_id();
      const auto found = ahead.sessions().find(id);
      const bool exists = found != ahead.sessions().end();
      const LogModel::Session session = exists ? found->second : LogModel::Session();
      const auto mostly = [&](int64_t right) { return random.Chance(95) ? right : right - 1 + 2 * random.Chance(50); };
      std::string record;
      if (random.Chance(exists ? 4 : 90)) {
        const Open open{.is_new = random.Chance(90) != exists,
                        .session = id,
                        .password = {random.Chance(90) ? 'a' : 'b'},
                        .timeout_millis = random.Chance(50) ? 4000 : 10'000};
        AppendRecord(open, record);
      } else if (random.Chance(1)) {
        AppendRecord(znodes::Expire{id, mostly(session.epoch)}, record);
      } else {
        Request request = random.Chance(1) ? random.NextRead() : random.NextWrite(&ahead.tree());
        // Give sessions several ephemeral nodes, so that ending a session exceeds one step's work budget.
        if (request.op == OpCode::kCreate && random.Chance(50)) {
          request.mode = static_cast<int32_t>(CreateMode::kEphemeralSequential);
        }
        if (random.Chance(1)) request.op = OpCode::kCloseSession;
        std::string body;
        std::string identities;
        EncodeRequest(request, body);
        JuteWriter(identities).Ids(random.NextIdentities());
        AppendRecord(Write{id, mostly(session.epoch), mostly(session.last_number + 1), identities, request.op, body},
                     record);
      }
      Transcript ignored;
      ahead.Apply(header + record, log_millis_, /*no_space=*/false, ignored);
      batch += record;
    }
    while (random.Chance(damage_percent_) && !batch.empty()) {
      batch[random.Below(batch.size())] = static_cast<char>(random.Chance(50) ? random.Below(256) : random.Below(8));
      if (random.Chance(5)) batch.resize(random.Below(batch.size()));
    }
    return batch;
  }

  void ApplyBatch(Generator& random) {
    const std::string batch = NextBatch(random);
    const bool no_space = random.Chance(2);
    model_.Apply(batch, log_millis_, no_space, expected_);
    RC_ASSERT(!whole_.ApplySome(batch, log_millis_, no_space, kvsm::Slice::Whole(work_), nullptr));
    while (sliced_->ApplySome(batch, log_millis_, no_space, kvsm::Slice(work_), &actual_)) BetweenSlices();
  }

  void Expire() {
    const bool has_expired = model_.HasExpired(log_millis_);
    RC_ASSERT(sliced_->HasExpired(log_millis_) == has_expired);
    const RowMap before = RowsOf(whole_);
    model_.Expire(log_millis_, expected_);
    RC_ASSERT(!whole_.ExpireSome(log_millis_, kvsm::Slice::Whole(work_), nullptr));
    while (sliced_->ExpireSome(log_millis_, kvsm::Slice(work_), &actual_)) BetweenSlices();
    RC_ASSERT((RowsOf(whole_) != before) == has_expired);
  }

  void BetweenSlices() {
    if (sliced_->is_in_transaction()) ++interrupted_transactions_;
    ReadViews();
  }

  void ReadViews() {
    views_.remove_if([this](View& view) {
      if (view.frozen->ReadSome(kvsm::Slice(work_).Part(2), Collect(view.read))) return false;
      RC_ASSERT(view.read == view.expected);
      return true;
    });
  }

  void Track() {
    is_tracking_ = true;
    sliced_->TrackChangedRows(/*all=*/true);
  }

  void TakeChanges(bool all) {
    const auto store = [this](std::string_view name, std::string_view value) {
      stored_[std::string(name)] = value;
      if (value.empty()) stored_.erase(std::string(name));
    };
    while (sliced_->TakeChangedRows(kvsm::Slice(work_), store)) {
      if (!all) return;
    }
    RC_ASSERT(stored_ == RowsOf(whole_));
  }

  void Reload() {
    while (!views_.empty()) ReadViews();
    if (is_tracking_) TakeChanges(/*all=*/true);
    State::Loader loader(work_);
    for (const auto& [name, value] : RowsOf(*sliced_)) RC_ASSERT(loader.Add(name, value).ok());
    while (sliced_->Dismantle(kvsm::Slice(work_))) {
    }
    absl::StatusOr<std::unique_ptr<State>> loaded = loader.Finish();
    RC_ASSERT(loaded.ok());
    sliced_ = *std::move(loaded);
    if (is_tracking_) sliced_->TrackChangedRows(/*all=*/false);
  }

  void CompareRead(const Operation& read, SessionId session, Identities identities) {
    const Outcome expected = model_.tree().Read(session, identities, read);
    std::string body = "kept";
    RC_ASSERT(sliced_->Read(read, session, identities, expected.body.size() + 1000 * (expected.error != Error::kOk),
                            body) == expected.error);
    RC_ASSERT(body == "kept" + expected.body);
    if (expected.error != Error::kOk) return;
    RC_ASSERT(sliced_->Read(read, session, identities, expected.body.size() - 1, body) == Error::kMarshallingError);
    RC_ASSERT(body == "kept" + expected.body);
  }

  void CompareReads(Generator& random) {
    RC_ASSERT(!sliced_->is_in_transaction());
    RC_ASSERT(sliced_->zxid() == model_.tree().zxid());
    for (int i = 0; i < 3; ++i) {
      const Request read = random.NextRead(&model_.tree());
      const std::vector<Id> identities = random.NextIdentities();
      CompareRead(read, 1 + static_cast<SessionId>(random.Below(2)), identities);
    }
  }

  void CompareAll() {
    RC_ASSERT(RowsOf(*sliced_) == RowsOf(whole_));
    const Id super[] = {{"super", ""}};
    int64_t ephemerals = 0;
    for (const auto& [path, node] : model_.tree().nodes()) {
      for (const OpCode op : {OpCode::kGetData, OpCode::kGetAcl, OpCode::kGetChildren, OpCode::kGetAllChildrenNumber}) {
        CompareRead({.op = op, .path = path}, 0, super);
      }
      ephemerals += node.stat.ephemeral_owner != 0;
    }
    auto expected = model_.sessions().begin();
    sliced_->VisitSessions([&](const SessionRow& session) {
      RC_ASSERT(expected != model_.sessions().end());
      RC_ASSERT(session.id == expected->first);
      RC_ASSERT(session.epoch == expected->second.epoch && session.last_number == expected->second.last_number);
      RC_ASSERT(session.owner == expected->second.owner && session.password == expected->second.password);
      CompareRead({.op = OpCode::kGetEphemerals}, session.id, {});
      ++expected;
    });
    const Statistics statistics = sliced_->statistics();
    RC_ASSERT(statistics.nodes == static_cast<int64_t>(model_.tree().nodes().size()));
    RC_ASSERT(statistics.sessions == static_cast<int64_t>(model_.sessions().size()));
    RC_ASSERT(statistics.ephemerals == ephemerals);
    RC_ASSERT(statistics.bytes == whole_.statistics().bytes);
  }

  const int damage_percent_;
  kvsm::Work work_;
  LogModel model_;
  State whole_{work_};
  std::unique_ptr<State> sliced_ = std::make_unique<State>(work_);
  std::list<View> views_;
  Transcript expected_;
  Transcript actual_;
  int64_t log_millis_ = 5000;
  bool is_tracking_ = false;
  RowMap stored_;
  int interrupted_transactions_ = 0;
};

rc::Gen<Seeds> SomeSeeds() {
  return rc::gen::container<Seeds>(rc::gen::noShrink(rc::gen::resize(100, rc::gen::arbitrary<uint64_t>())));
}

RC_GTEST_PROP(ZnodeModel, AgreesOnRandomCommands, (uint64_t seed)) {
  Comparison comparison(seed);
  for (const uint64_t step : *SomeSeeds()) comparison.Step(step);
  comparison.Finish();
}

RC_GTEST_PROP(ZnodeModel, AgreesOnDamagedBatches, (uint64_t seed)) {
  Comparison comparison(seed, /*damage_percent=*/50);
  for (const uint64_t step : *SomeSeeds()) comparison.Step(step);
  comparison.Finish();
}

TEST(ZnodeModel, RandomCommandsReachEveryErrorAndInterruptTransactions) {
  std::set<Error> errors;
  int interrupted = 0;
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Comparison comparison(seed);
    for (uint64_t step = 0; step < 200; ++step) comparison.Step(seed * 1000 + step);
    comparison.Finish();
    errors.insert(comparison.errors().begin(), comparison.errors().end());
    interrupted += comparison.interrupted_transactions();
  }
  EXPECT_EQ(errors, (std::set{Error::kOk, Error::kMarshallingError, Error::kUnimplemented, Error::kBadArguments,
                              Error::kNoNode, Error::kNoAuth, Error::kBadVersion, Error::kNoChildrenForEphemerals,
                              Error::kNodeExists, Error::kNotEmpty, Error::kInvalidAcl, Error::kNoSpace}));
  EXPECT_GE(interrupted, 5);
}

// Returns a concatenation of up to `count_max` of the `pieces`.
std::string Scramble(Generator& random, uint64_t count_max, const std::vector<std::string_view>& pieces) {
  std::string text;
  for (uint64_t count = random.Below(count_max + 1); count > 0; --count) text += pieces[random.Below(pieces.size())];
  return text;
}

TEST(ZnodeModel, AgreesOnPaths) {
  Generator random(1);
  for (int i = 0; i < 100'000; ++i) {
    std::string path = "/" + Scramble(random, 4, {"/", ".", "a", "\xc2", "\xe0", "\xed", "\xef", "\xbf", "\xa3"});
    for (uint64_t count = random.Below(3); count > 0; --count) path += static_cast<char>(random.Below(256));
    ASSERT_EQ(IsValidPath(path), IsLegalPath(path)) << absl::CEscape(path);
  }
}

TEST(ZnodeModel, AgreesOnIds) {
  const std::map<std::string_view, std::vector<std::string_view>> pieces = {
      {"digest", {"a", ":"}},
      {"ip", {"1.2.", "3.4", "::", ":", "1:2:3:4", "f", "/", "0", "9", "+", "-", "."}},
      {"x509", {"CN=", "a", ",", "+", "\\", "\"", " ", "="}}};
  Generator random(1);
  for (const auto& [scheme, list] : pieces) {
    for (int i = 0; i < 30'000; ++i) {
      const std::string id = Scramble(random, 5, list);
      const std::vector<Acl> acl = {{kPermitRead, {scheme, id}}};
      const std::optional<std::vector<Grant>> stored = StoredAcl(acl, {});
      ASSERT_EQ(IsValidId(acl[0].id), stored.has_value()) << id;
      if (!stored.has_value()) continue;
      for (const std::string_view address : {"1.2.3.4", "1.130.3.4", "::1", "1:2:3:4::f"}) {
        const Id identities[] = {{"ip", address}};
        ASSERT_EQ(Permits(acl, kPermitRead, identities), Allows(*stored, kPermitRead, identities)) << id;
      }
    }
  }
}

}  // namespace
}  // namespace lockstep::znodes::model
