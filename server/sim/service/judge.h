// Judge: whether what clients of the services were told can be true, checked at each answer, with the log as witness.
//
// Every answer shows the revision of the state that gave it; the ledger says at which positions of the log the state
// had that revision. So an answer is placed at the earliest position that it may have, and must lie behind all that was
// answered before it was asked (real time). Writes are found in the log, each answer its own command.
//
// Properties, by the names with which they fail:
//   ModelAgreesProp            a node's reply is the model's, on every node
//   LogOrderProp               an answer is explained by a position in the log, in real time
//   AtMostOnceProp             a command was carried out once at most, and not at all if it was refused
//   LimitProp                  nothing is refused for its size, or for want of space, that is within the limits
//   ResponseLimitProp          responses keep their limit, errors about it are true, and followers build none
//   SerializableProp           a serializable read gives one state, and on one member none before the last one read
//   Watch{Ordered,Unique,Atomic,Reliable,Resumable,Progress}Prop
//   LeaseNotEarlyProp          a lease does not end before the time it was last granted is over
//   LeaseProp                  what is said of leases is what the log says
//   LockExclusionInv           no position of the log has two holders of one lock
//   MembersProp                what is said of members is what the log says, and what is told to be done is in use
//   AccessProp                 nobody is shown a key that is closed to it at that position, or refused one that is open
// Left to others: the same history without the log's order (plain_history.h); that things happen at all (clients.h).
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_JUDGE_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_JUDGE_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/configuration.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/election.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/watch.pb.h"
#include "kvsm/command.pb.h"
#include "runtime/machine/state_machine.h"
#include "server/sim/service/goals.h"
#include "server/sim/service/ledger.h"
#include "sim/links.h"
#include "sim/world.h"

namespace lockstep::sim {

// What was asked, when.
struct Asked {
  int64_t at = 0;   // True time.
  size_t told = 0;  // What was answered before lies at this position or before.
  uint32_t server = 0;
  int64_t shown = 0;  // The newest revision that reads at this server had shown.
  std::string request;
  Term term = 0;  // Of the last command in the log.
};

// A watch as its client has it, over all the streams on which it was begun again.
struct Watched {
  std::string key;
  std::string range_end;
  bool puts = true;
  bool deletions = true;
  bool prev_kv = false;
  bool fragments = false;  // Its client wants large responses in parts.
  int64_t next = 0;        // The first revision it has not been told of; 0: not known yet.
  bool resumed = false;    // Nothing has come since it was begun again.
  std::vector<mvccpb::Event> parts;
};

// Who was told that it is first in a line.
struct Held {
  std::string key;
  int64_t created = 0;
  int64_t since = 0;  // The revision at which it was so.
  int64_t lease = 0;
  uint32_t client = 0;
};

class Judge {
 public:
  // The limits are those of the servers, or 0 if they have none.
  explicit Judge(World& world, int64_t quota_bytes = 0, uint64_t response_bytes_max = 0)
      : world_(world), quota_bytes_(quota_bytes), response_bytes_max_(response_bytes_max) {
    world.counters.service.resize(kServiceGoalCount);
  }

  // A node has applied this.
  void OnApplied(NodeId node, const runtime::Command& command, std::string_view reply);
  // Checks the reply of a node on which nobody can await it.
  void OnUnawaited(NodeId node, const runtime::Command& command, std::string_view reply);

  void Fail(const char* property, std::string evidence, NodeId node = kNoNode);
  // Keeps the run going for `micros`, because a call may be stuck.
  void ExtendRun(int64_t micros) { extended_until_ = world_.now + micros; }
  // Returns, by term, for how long leaders have led without a backlog since `lease` got this deadline.
  std::map<Term, int64_t>& AgesOf(int64_t lease, int64_t deadline_millis) { return ages_[{lease, deadline_millis}]; }
  bool is_run_extended() const { return world_.now < extended_until_; }
  void OnProposalFailed() { ++proposals_failed_; }
  // Returns a number that grows whenever a command that a member has proposed for itself may have been lost.
  uint64_t disturbances() const {
    return proposals_failed_ + (ledger_.size() == 0 ? 0 : ledger_.at(ledger_.size()).term);
  }
  const Ledger& ledger() const { return ledger_; }
  // Returns the highest cluster version that a leader has proposed, or 0.
  uint32_t cluster_version() const { return cluster_version_; }
  void OnVersionProposed(uint32_t version) { cluster_version_ = std::max(cluster_version_, version); }
  void Reached(ServiceGoal goal) { ++world_.counters.service[static_cast<size_t>(goal)]; }
  // `own`: no other request has these bytes, so that the command is recognised in the log.
  Asked Ask(uint32_t server, std::string request, bool own = false);
  bool IsOwn(std::string_view request) const { return own_.contains(request); }
  // Makes later requests follow all that has been applied, because a client could have seen it.
  void RevealLog() { told_ = ledger_.size(); }

  // ---- Keys. Each judges an answer; `response` is as it came.
  // A write whose request is the command; `Response` is its kind.
  template <typename Response>
  void Wrote(const Asked& asked, kvsm::CommandKind kind, Response response);
  void Read(const Asked& asked, const etcdserverpb::RangeRequest& request, etcdserverpb::RangeResponse response);
  void ReadByTxn(const Asked& asked, const etcdserverpb::TxnRequest& request, etcdserverpb::TxnResponse response,
                 bool serializable);
  // A write, a read was answered with one of the machine's errors.
  void WriteFailed(const Asked& asked, kvsm::CommandKind kind, kvsm::Error error);
  void ReadFailed(const Asked& asked, const etcdserverpb::RangeRequest& request, kvsm::Error error);
  // A write was refused: there is no room, by the server's count or by an alarm in the log; it is larger than this.
  void NoRoom(const Asked& asked, kvsm::CommandKind kind);
  void TooLarge(const Asked& asked, uint64_t bytes_max);
  // Checks how any call ended against the response limit. `error` is the text of its status.
  void CheckResponseSize(std::string_view method, std::string_view error, size_t response_bytes);
  // Checks the error of a write that was applied without a response.
  void WroteWithoutResponse(const Asked& asked, kvsm::CommandKind kind, const std::string& error);
  void Expect(const etcdserverpb::TxnRequest& request) { ledger_.Expect(request); }
  // A request of its own certainly was not done; may have been done.
  void Refused(const Asked& asked);
  void Unknown(const Asked& asked);

  // ---- Leases.
  void Granted(const Asked& asked, const etcdserverpb::LeaseGrantResponse& response);
  void KeptAlive(const Asked& asked, const etcdserverpb::LeaseKeepAliveResponse& response);
  void TimeToLive(const Asked& asked, const etcdserverpb::LeaseTimeToLiveResponse& response);
  void Listed(const Asked& asked, const etcdserverpb::LeaseLeasesResponse& response);
  // A lease that is there, and will not be for long if nobody keeps it alive; 0: none.
  int64_t Lingering() const;

  // ---- Watches.
  void WatchBegun(Watched& watch, int64_t revision) const;
  void WatchTold(Watched& watch, const etcdserverpb::WatchResponse& response);
  // All that it watches and has not been told up to `revision` ...
  void WatchProgress(Watched& watch, int64_t revision);
  void WatchCompacted(Watched& watch, int64_t compact_revision);
  // ... or up to now.
  bool IsUpToDate(const Watched& watch, int64_t revision = INT64_MAX) const;

  // ---- Lines.
  // The first below `name` at the revision shown. Returns it, with `created`.
  Held Won(const Asked& asked, const std::string& name, const std::string& key, int64_t revision, uint32_t client);
  void FoundLeader(const Asked& asked, const std::string& name, const etcdserverpb::ResponseHeader& header,
                   const mvccpb::KeyValue& leader);
  // A stream of leaders has come to this one; `from` is the revision that explains what was last told.
  void ObservedLeader(const std::string& name, const mvccpb::KeyValue& leader, int64_t& from);
  void Proclaimed(const Asked& asked, const Held& held, const std::string& value, int64_t revision);
  void FoundNoLeader(const Asked& asked, const std::string& name);
  // The client was told that `held` has ended by `revision`.
  void Released(const Held& held, int64_t revision);
  void Resigned(const Held& held, int64_t revision);

  // ---- Users: of whom the log says who may read what.
  // An answer at `revision` has shown a user something of a range; a watch has told it of a key's change at `revision`.
  void ShownTo(const std::string& user, const Asked& asked, bool fresh, const std::string& key, const std::string& end,
               int64_t revision);
  void ToldTo(const std::string& user, const std::string& key, int64_t revision);
  // It was refused a range.
  void ClosedTo(const std::string& user, const Asked& asked, bool fresh, const std::string& key,
                const std::string& end);
  // A login with the password of this hash was accepted or refused.
  void LoginAnswered(const std::string& user, const Asked& asked, const std::string& hash, bool is_accepted);
  // A put of `key` was acknowledged or denied. Its token was issued by the time the log reached `login_position`.
  void PutAnswered(const std::string& user, const Asked& asked, const std::string& key, size_t login_position,
                   bool is_acknowledged);

  // ---- Members. Changes are recognised by what they name: one that adds by its URL, which is the request asked.
  using Action = kvsm::proto::ChangeMember::Action;
  using ToldMembers = google::protobuf::RepeatedPtrField<etcdserverpb::Member>;
  // A change was carried out, of this member as far as its client could say; `in_use`: the configuration that is
  // committed, if it is known.
  void MemberChanged(const Asked& asked, Action action, const etcdserverpb::Member& member, const ToldMembers& told,
                     const std::optional<Configuration>& in_use);
  // It certainly was not.
  void MemberRefused(const Asked& asked, Action action, uint64_t member, kvsm::Error error);
  void MembersListed(const Asked& asked, const ToldMembers& told, bool linearizable);

 private:
  // The answer was given at `revision`, freshly: places it. False: it cannot have been.
  bool Place(const Asked& asked, int64_t revision, const char* what);
  // Finds the command of an answer, which nobody else has been told of.
  Ledger::Entry* Claim(const Asked& asked, kvsm::CommandKind kind, const std::function<bool(const Ledger::Entry&)>& is);
  void Promise(const Asked& asked, int64_t lease, int64_t ttl_seconds);
  void CheckNotEarly(int64_t lease);
  void Show(uint32_t server, int64_t revision);
  bool Wants(const Watched& watch, const Ledger::Change& change) const;
  std::optional<size_t> NextFor(const Watched& watch, size_t from) const;
  bool IsEvent(const Watched& watch, const Ledger::Change& change, const mvccpb::Event& event) const;
  // The command of an entry as its client asked for it.
  static std::string NameOf(const Ledger::Entry& entry);
  void CheckInUse(Action action, uint64_t member, const Configuration& in_use);

  World& world_;
  const int64_t quota_bytes_;
  const uint64_t response_bytes_max_;
  Ledger ledger_;
  size_t told_ = 0;                               // Everything answered lies at this position or before.
  std::array<int64_t, kServersMax + 1> shown_{};  // By server, to reads.
  enum class Fate : uint8_t { kOpen, kRefused, kUnknown, kDone };
  std::map<std::string, Fate, std::less<>> own_;  // Requests of their own.
  // Until when a lease will be there, in true time, by clocks that do not jump.
  struct Promised {
    int64_t until = 0;
    Term term = 0;  // In which it was asked for.
  };
  std::map<int64_t, Promised> promises_;
  std::map<std::pair<int64_t, int64_t>, std::map<Term, int64_t>> ages_;
  std::map<int64_t, Term> kept_in_;
  uint32_t cluster_version_ = 0;
  uint64_t proposals_failed_ = 0;
  int64_t extended_until_ = 0;
  std::map<std::string, std::vector<Held>> held_;  // By line.
};

// ---- A template's code.

template <typename Response>
void Judge::Wrote(const Asked& asked, kvsm::CommandKind kind, Response response) {
  const int64_t revision = response.header().revision();
  response.clear_header();
  const std::string told = response.SerializeAsString();
  const Ledger::Entry* const entry = Claim(asked, kind, [&](const Ledger::Entry& candidate) {
    if (candidate.error != kvsm::Error::kNone || candidate.revision != revision) return false;
    if (kind != kvsm::CommandKind::kLeaseGrant && candidate.body != asked.request) return false;
    Response expected;
    expected.ParseFromString(candidate.response);
    return expected.SerializeAsString() == told;
  });
  if (entry != nullptr && entry->is_deferred) Reached(ServiceGoal::kDeferredRange);
  if (entry == nullptr) {
    Fail("LogOrderProp", "a write was answered at revision " + std::to_string(revision) +
                             ", and no such command with that reply lies in the log behind what was answered before (" +
                             std::to_string(asked.told) + " of " + std::to_string(ledger_.size()) +
                             "): " + response.ShortDebugString());
  }
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_JUDGE_H_
