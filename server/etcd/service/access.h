// Access: who calls, and whether they may call at all.
//
//     a call's token, or certificate --> Access --> kvsm::Asker --> kvsm::Auth, where a command or a read finds it
//
// Every method has a row in the table of access.cc, which says what it wants of its caller before anything is done for
// it; a method without one keeps the node from starting. Which keys a caller may touch is decided where they are
// touched.
//
// A member that lags behind refuses nobody for that: before it does, it waits until its state is fresh. A token that is
// in use is kept alive by whichever members see it.
//
// After a restart the state may be older than it was before, so calls are held back until the member has caught up.
// Calls that return keys also wait for Open. On a member that has never had users, the other calls need not wait.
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
#include "server/etcd/service/kv_machine.h"
#include "server/etcd/service/options.h"
#include "server/etcd/service/submitter.h"
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

class Access {
 public:
  Access(Clock& clock, Scheduler& scheduler, const KvMachine& machine, const ServiceOptions& options,
         Submitter& submitter, FreshReads& reads)
      : clock_(clock),
        machine_(machine),
        options_(options),
        submitter_(submitter),
        reads_(reads),
        keep_(scheduler),
        release_(scheduler) {}

  // The same method, for those who may call it. Requires: it has a row.
  RpcMethod Guard(const std::string& name, const RpcMethod& method);

  // Called when the member has caught up after its start.
  void OnCaughtUp();
  // Lets calls read keys from now on. Requires: the member has caught up.
  void Open();

  // Who calls. Errors: kInvalidAuthToken.
  kvsm::Error Identify(const RpcCall& call, kvsm::Asker& asker);
  // The same, for services behind Guard: somebody whose token has ended meanwhile is nobody.
  kvsm::Asker Of(const RpcCall& call);
  // This member, of its own accord.
  kvsm::Asker Own() const;

  // What is kept of a token.
  static std::string HashOf(std::string_view token);
  // Returns the time to live to store with a token. It has a margin, because not every use of a token is replicated.
  static int64_t StoredTtlMillis(int64_t ttl_millis);
  // It was given here just now.
  void OnGiven(const std::string& hash);

 private:
  enum class Wants : uint8_t;
  struct Row;
  class Held;

  // A call that is held back until the member has started.
  struct Parked {
    std::shared_ptr<RpcCall> call;
    const Row* row = nullptr;
    int64_t deadline_micros = 0;
    std::function<void(kvsm::Error error)> done;
  };

  static const Row& RowOf(std::string_view name);
  bool IsHeldBack(const Row& row) const;
  // Resumes the parked calls that are no longer held back, and ends those whose time is over.
  void ReleaseParked();
  // Whether the caller may, by the state that there is.
  kvsm::Error Judge(const RpcCall& call, const Row& row);
  // Whether it certainly may. A refusal may be wrong in a newer state.
  bool AdmitsNow(const RpcCall& call, const Row& row);
  // `done` hears why not once the state is fresh; kNone: it may.
  void AdmitLater(std::shared_ptr<RpcCall> call, const Row& row, std::function<void(kvsm::Error error)> done);
  void KeepAlive(const std::string& hash, int64_t ttl_millis);
  void Flush();

  const kvsm::Auth& auth() const { return machine_.state()->auth(); }

  Clock& clock_;
  const KvMachine& machine_;
  const ServiceOptions& options_;
  Submitter& submitter_;
  FreshReads& reads_;
  std::map<std::string, int64_t> kept_;  // When this member has kept a token alive, by hash.
  kvsm::proto::ChangeAuth to_keep_;
  Timer keep_;
  bool is_open_ = false;
  std::vector<Parked> parked_;
  Timer release_;
  size_t held_bytes_ = 0;  // This counts the messages of all streams that wait for admission.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_ACCESS_H_
