// TestState drives a State one record at a time, for unit tests.
#ifndef LOCKSTEP_KVSM_ZNODES_TEST_STATE_H_
#define LOCKSTEP_KVSM_ZNODES_TEST_STATE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/state.h"

namespace lockstep::znodes {

class TestState : public Observer {
 public:
  using Rows = std::map<std::string, std::string>;
  static constexpr int32_t kLeaseMillis = 2000;
  static constexpr int32_t kTimeoutMillis = 4000;
  static constexpr Acl kOpenAcl = {kPermitAll, {"world", "anyone"}};

  // Opens session 1.
  TestState() { Connect(1); }

  static Operation CreateOp(std::string_view path, CreateMode mode = CreateMode::kPersistent) {
    const OpCode op = mode == CreateMode::kContainer ? OpCode::kCreateContainer : OpCode::kCreate;
    return {.op = op, .path = path, .acl = {kOpenAcl}, .mode = static_cast<int32_t>(mode)};
  }

  std::string Batch(const std::vector<Record>& records) const {
    std::string batch;
    AppendBatchHeader({.owner = owner, .lease_millis = kLeaseMillis, .wall_millis = 1'000'000 + log_millis}, batch);
    for (const Record& record : records) AppendRecord(record, batch);
    return batch;
  }
  void Apply(const std::vector<Record>& records) {
    state->ApplySome(Batch(records), log_millis, no_space, kvsm::Slice::Whole(work), this);
  }
  // Creates or resumes a session, and uses it from now on.
  void Connect(SessionId id) {
    session = id;
    Apply({Open{.is_new = !state->FindSession(id).has_value(), .session = id, .timeout_millis = kTimeoutMillis}});
  }
  Error Send(const Operation& operation, std::vector<Operation> steps = {}) {
    std::string request;
    EncodeRequest({operation, std::move(steps)}, request);
    std::string ids;
    JuteWriter(ids).Ids(identities);
    const SessionRow row = state->FindSession(session).value();
    changes.clear();
    Apply({Write{session, row.epoch, row.last_number + 1, ids, operation.op, request}});
    return error;
  }
  Error Create(std::string_view path, CreateMode mode = CreateMode::kPersistent) { return Send(CreateOp(path, mode)); }
  Error Delete(std::string_view path) { return Send({.op = OpCode::kDelete, .path = path}); }
  Error SetData(std::string_view path, std::string_view data) {
    return Send({.op = OpCode::kSetData, .path = path, .data = data});
  }
  Error Multi(std::vector<Operation> steps) { return Send({.op = OpCode::kMulti}, std::move(steps)); }
  Error Read(OpCode op, std::string_view path) {
    body.clear();
    return state->Read({.op = op, .path = path}, session, identities, 1 << 20, body);
  }
  void ExpireAt(int64_t millis) { state->ExpireSome(log_millis = millis, kvsm::Slice::Whole(work), this); }

  bool Has(std::string_view path) const { return state->Find(path).has_value(); }
  Stat StatOf(std::string_view path) const { return state->Find(path).value().stat; }

  Rows AllRows() {
    Rows rows;
    state->Freeze()->ReadSome(kvsm::Slice::Whole(work), Into(rows));
    return rows;
  }
  // Replaces the state with one that is loaded from `rows`. If loading fails, the state is unchanged.
  absl::Status Load(const Rows& rows) {
    State::Loader loader(work);
    for (const auto& [name, value] : rows) loader.Add(name, value).IgnoreError();
    absl::StatusOr<std::unique_ptr<State>> loaded = loader.Finish();
    if (!loaded.ok()) return loaded.status();
    state = *std::move(loaded);
    return absl::OkStatus();
  }

  struct Into {
    explicit Into(Rows& target) : rows(target) {}
    void operator()(std::string_view name, std::string_view value) const { rows[std::string(name)] = value; }
    Rows& rows;
  };

  bool OnBatch(const BatchHeader&) override { return true; }
  void OnOpen(OwnerId, const Open&, int64_t new_epoch) override { epoch = new_epoch; }
  void OnChange(const Change& change) override { changes.emplace_back(change.path, change.zxid); }
  void OnWrite(const Write&, Error result, std::string_view response) override {
    error = result;
    body = response;
    ++responses;
  }
  void OnSessionEnded(SessionId id) override { ended.push_back(id); }

  kvsm::Work work;
  std::unique_ptr<State> state = std::make_unique<State>(work);

  // The next command uses these parameters.
  OwnerId owner = 7;
  SessionId session = 0;
  std::vector<Id> identities = {{"ip", "10.1.2.3"}};
  int64_t log_millis = 0;
  bool no_space = false;

  // These fields record what the observer callbacks have reported.
  int64_t epoch = 0;
  Error error = Error::kOk;
  std::string body;
  int responses = 0;
  std::vector<std::pair<std::string, Zxid>> changes;
  std::vector<SessionId> ended;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_TEST_STATE_H_
