// AdminService carries out the administrative requests (admin_protocol.h) that reach a GroupSet's client port. Each is
// one step on this process; the client combines them (/extras/groups/client/admin). All calls happen on the scheduler's
// thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_ADMIN_SERVICE_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_ADMIN_SERVICE_H_

#include <functional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "extras/groups/host/admin/admin_protocol.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/host/group_set_options.h"
#include "extras/groups/host/placement/placement.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class AdminService {
 public:
  // A BackupPlace is the open directory of one backup.
  struct BackupPlace {
    Files* files = nullptr;
    // Reports the outcome. If it is Unknown or has Reason::kHalted, `files` must stay valid as long as the GroupSet.
    std::function<void(const Answer&)> close;
  };
  struct Host {
    Scheduler& scheduler;
    GroupSet& groups;
    std::function<Placement&()> placement;
    std::function<absl::StatusOr<BackupPlace>(const std::string& path, bool writes)> open_backup;
    // Receives a line for each request that may change something, and for each refusal.
    std::function<void(const std::string& line)> log;
    // Runs `work`, which may block, on another thread, and then `done` on this one. If it is null, both run at once.
    std::function<void(std::function<void()> work, std::function<void()> done)> run_aside;
  };

  // The objects in `host` outlive this object.
  AdminService(Host host, AdminOptions options);
  ~AdminService();

 private:
  void Handle(const std::string& client, std::string_view bytes, const AnswerDone& done);
  void Change(const AdminRequest& request, const AnswerDone& done);
  void ChangeMembers(const AdminRequest& request, const AnswerDone& done);
  void Copy(const AdminRequest& request, const AnswerDone& done);
  void CopyAt(const BackupPlace& place, const AdminRequest& request, const AnswerDone& done);
  void Forget(uint32_t number);
  void RunAside(std::function<void()> work, std::function<void()> done) const;
  void Delete(const AdminRequest& request, const AnswerDone& done);
  ProcessReport List(GroupId after) const;
  void Describe(GroupId id, const AnswerDone& done);
  ReplicaReport ReportOn(GroupId id) const;
  Answer Reply(ProcessReport report) const;

  const Host host_;
  const AdminOptions options_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_ADMIN_SERVICE_H_
