// AuthService: etcdserverpb.Auth: users, roles, their permissions, and passwords for tokens.
//
// Users and roles are replicated state (kvsm/auth.h), and every change of them is a command. A password never leaves
// the member that it is said to: what is replicated is its hash. Hashing takes long, and is done aside.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_AUTH_SERVICE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_AUTH_SERVICE_H_

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "kvsm/command.pb.h"
#include "server/etcd/service/admit_call.h"
#include "server/etcd/service/cluster_versions.h"
#include "server/etcd/service/composed_response.h"
#include "server/etcd/service/context.h"

namespace lockstep::server {

class AuthService {
 public:
  AuthService(ServiceContext& context, ClusterVersions& versions)
      : context_(context), versions_(versions), revoke_(context.scheduler) {}
  void Register(ServiceMethods& methods);
  const runtime::AdmissionQueue& admission() const { return password_queue_; }

  // Called when users, roles or the leader may have changed. The leader then revokes permissions of an unknown type,
  // which an older release or etcd may have stored: in etcd they grant nothing, but the machine has always read them
  // as READWRITE, and old logs must keep their meaning.
  void RevokeInvalidPermissions();

 private:
  using Call = std::shared_ptr<ServiceCall>;

  struct PasswordJob {
    Call call;
    std::function<void()> work;
    std::function<void()> done;
    runtime::AdmissionQueue::Turn turn;
  };

  void Authenticate(std::string_view bytes, Call call);
  void GiveToken(const std::string& user, uint64_t since, const Call& call);
  void AddUser(std::string_view bytes, Call call);
  void ChangePassword(std::string_view bytes, Call call);
  void GrantPermission(std::string_view bytes, Call call);
  void Status(std::string_view bytes, Call call);
  void GetUser(std::string_view bytes, Call call);
  void GetRole(std::string_view bytes, Call call);
  void ListUsers(std::string_view bytes, Call call);
  void ListRoles(std::string_view bytes, Call call);

  void Change(const kvsm::proto::ChangeAuth& change, const Call& call);
  // Calls `then` with the hash to store: that of `password`, or `encoded_hash` decoded if only that is given.
  void Hash(const std::string& password, const std::string& encoded_hash, const Call& call,
            std::function<void(const std::string& hash)> then);
  // Queues `work` for the password thread, and then runs `done`. Neither runs if the call ends while it is queued.
  void QueuePasswordJob(const Call& call, std::function<void()> work, std::function<void()> done);
  void StartPasswordJob();
  // Answers from a fresh state. `answer` may run twice, as for ReplyWith.
  void Answer(const Call& call, std::function<void(const kvsm::Auth& auth, Draft& draft)> answer);

  ServiceContext& context_;
  ClusterVersions& versions_;
  runtime::AdmissionQueue password_queue_{context_.clock, context_.scheduler, context_.options.poll_micros(),
                                          /*usual_window=*/1, /*is_fixed=*/true};
  std::deque<PasswordJob> password_jobs_;
  bool is_hashing_ = false;  // The password thread runs one job at a time.
  runtime::Timer revoke_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_AUTH_SERVICE_H_
