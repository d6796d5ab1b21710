// Access authenticates the caller of each RPC, and checks that the caller may use the method.
//
//     token or certificate --> Access --> kvsm::Asker (the principal) --> kvsm::Auth, checked by each command or read
//
// Every method has a row in the table in access.cc that states what it requires of its caller. A method without a row
// aborts the start of the node. Permissions on keys are checked later, where the keys are accessed.
//
// A lagging member does not refuse a caller because of stale state: it first waits until its state is up to date. Any
// member that sees a token in use extends the token's lifetime.
//
// After a restart the member's state may be older than it was before, so calls are held back:
//   - A call that returns keys waits until the member has caught up and Access::Open has been called. The startup
//     corruption check calls Open when it passes, times out or is skipped.
//   - Any other call waits only until the member has caught up, and not at all if the member has never had users.
// A member that is about to enable authentication also holds back every call of another process until it has done so.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_ACCESS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_ACCESS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/auth.h"
#include "runtime/clock.h"
#include "server/common/fresh_reads.h"
#include "server/etcd/service/options.h"
#include "server/etcd/service/slice_scheduler.h"
#include "server/etcd/service/submitter.h"
#include "server/rpc/rpc.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class Access {
 public:
  Access(runtime::Clock& clock, runtime::Scheduler& scheduler, const KvMachine& machine, const ServiceOptions& options,
         Submitter& submitter, FreshReads& reads, SliceScheduler& slices)
      : clock_(clock),
        machine_(machine),
        options_(options),
        submitter_(submitter),
        reads_(reads),
        slices_(slices),
        keep_(scheduler),
        release_(scheduler) {}

  // Returns `method` wrapped in the access check. Requires: `name` is listed in the table of per-method access
  // requirements in access.cc.
  RpcMethod Guard(const std::string& name, const RpcMethod& method);

  // Called when the member has caught up after its start.
  void OnCaughtUp();
  // Admits calls that read keys from now on. Until then, they are queued. Requires: the member has caught up.
  void Open();
  bool is_open() const { return is_open_; }

  // Sets `asker` to the principal of `call`. Errors: kInvalidAuthToken.
  kvsm::Error Identify(const RpcControl& call, kvsm::Asker& asker);
  // Returns the authenticated identity of a call that has passed the access check (Guard). The identity is anonymous if
  // the call's token has expired since then.
  kvsm::Asker Of(const RpcControl& call);
  // Returns the principal for commands that this member proposes on its own behalf.
  kvsm::Asker Own() const;

  // Returns the hash under which a token is stored.
  static std::string HashOf(std::string_view token);
  // Returns `ttl_millis` plus 5 %, which is the lifetime to store with a token. Using a token extends its lifetime, but
  // only some uses are written to the log. The extra 5 % keeps the token valid for `ttl_millis` after an unlogged use
  // too.
  static int64_t StoredTtlMillis(int64_t ttl_millis);
  // Records that this member has just issued the auth token whose hash is `hash`.
  void OnGiven(const std::string& hash);

 private:
  enum class Requirement : uint8_t;
  struct Row;
  class Held;

  // A Parked holds a call that is held back after the start of the member.
  struct Parked {
    std::shared_ptr<RpcCall> call;
    const Row* row = nullptr;
    int64_t deadline_micros = 0;
    std::function<void(kvsm::Error error)> done;
  };

  static const Row& RowOf(std::string_view name);
  bool IsHeldBack(const RpcControl& call, const Row& row) const;
  // Resumes the queued calls (`parked_`) that may now proceed, and fails those that have timed out.
  void ReleaseParked();
  // Checks the caller's rights against this member's current users and roles. Returns kNone if the call is allowed.
  kvsm::Error CheckCaller(const RpcControl& call, const Row& row);
  // Returns true if the caller passes the access check right now. If it returns false, the call is not refused yet:
  // AdmitLater checks it again once this member has caught up.
  bool AdmitsNow(const RpcControl& call, const Row& row);
  // Waits until the state is up to date, and calls `done` with the reason for refusal, or kNone if the call is allowed.
  void AdmitLater(std::shared_ptr<RpcCall> call, const Row& row, std::function<void(kvsm::Error error)> done);
  void KeepAlive(const std::string& hash, int64_t ttl_millis);
  void Flush();

  const kvsm::Auth& auth() const { return machine_.state()->auth(); }

  runtime::Clock& clock_;
  const KvMachine& machine_;
  const ServiceOptions& options_;
  Submitter& submitter_;
  FreshReads& reads_;
  SliceScheduler& slices_;
  // Maps an auth token's hash to the time at which this member last extended the token's lifetime.
  std::map<std::string, int64_t> kept_;
  kvsm::proto::ChangeAuth to_keep_;
  runtime::Timer keep_;
  bool is_open_ = false;
  std::vector<Parked> parked_;
  runtime::Timer release_;
  size_t held_bytes_ = 0;  // Sums the bytes buffered by all streams that wait for the access check.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_ACCESS_H_
