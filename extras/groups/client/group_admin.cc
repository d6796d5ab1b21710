#include "extras/groups/client/group_admin.h"

#include <future>
#include <memory>
#include <optional>

#include "absl/strings/str_cat.h"
#include "extras/groups/client/admin/admin_caller.h"

namespace lockstep {
namespace {

using client::AdminCaller;
using Reports = absl::StatusOr<std::vector<ProcessReport>>;

// Calls `start` on the client's thread, and waits until it has passed its result to the callback.
absl::Status Await(Client& client, const GroupAdminOptions& options,
                   const std::function<void(AdminCaller&, AdminCaller::Done)>& start) {
  if (client.IsOwnThread()) return absl::FailedPreconditionError("a callback may not wait for its own client");
  const auto promise = std::make_shared<std::promise<absl::Status>>();
  auto result = promise->get_future();
  std::optional<AdminCaller> admin;  // Only the client's thread creates, uses and destroys the AdminCaller.
  const absl::Status posted = client.Post([&, promise](client::MultiCaller& caller) {
    admin.emplace(caller,
                  client::AdminCallerOptions{.timeout_micros = options.timeout.micros(), .progress = options.progress});
    start(*admin, [&admin, &caller, promise](const absl::Status& status) {
      caller.host().scheduler.RunAfter(0, [&admin, promise, status] {
        admin.reset();
        promise->set_value(status);
      });
    });
  });
  return posted.ok() ? result.get() : posted;
}

absl::Status Follow(Client& client, const GroupAdminOptions& options, uint64_t group, const client::Plan& plan) {
  return Await(client, options,
               [&](AdminCaller& admin, AdminCaller::Done done) { admin.Run(group, plan, std::move(done)); });
}

Reports Look(Client& client, uint64_t group) {
  client::Survey survey;
  const absl::Status status = Await(client, {}, [&](AdminCaller& admin, const AdminCaller::Done& done) {
    admin.Look(group, [&survey, done](absl::StatusOr<client::Survey> result) {
      if (result.ok()) std::swap(survey, *result);
      done(result.status());
    });
  });
  if (!status.ok()) return status;
  if (group == 0 || !survey.ListReplicas().empty()) return std::move(survey.processes);
  return absl::NotFoundError(
      absl::StrCat("no process that responds has a replica of group ", group, survey.DescribeSilence()));
}

}  // namespace

Reports GroupAdmin::List() const { return Look(client_, 0); }

Reports GroupAdmin::Status(uint64_t group) const {
  return group == 0 ? absl::InvalidArgumentError("group ids begin at 1") : Look(client_, group);
}

absl::Status GroupAdmin::Create(uint64_t group, std::string kind, std::vector<uint32_t> processes) const {
  return Follow(client_, options_, group, client::PlanCreate(std::move(kind), std::move(processes)));
}

absl::Status GroupAdmin::Destroy(uint64_t group) const {
  return Follow(client_, options_, group, client::PlanDestroy());
}

absl::Status GroupAdmin::Move(uint64_t group, uint32_t from, uint32_t to, uint32_t voters) const {
  if (from == 0) return absl::InvalidArgumentError("process numbers begin at 1");
  return Follow(client_, options_, group, client::PlanMove(from, to, voters));
}

absl::Status GroupAdmin::Add(uint64_t group, uint32_t process) const {
  return Follow(client_, options_, group, client::PlanMove(0, process, 0));
}

absl::Status GroupAdmin::Remove(uint64_t group, uint32_t process, uint32_t voters) const {
  return Follow(client_, options_, group, client::PlanRemove(process, voters));
}

absl::Status GroupAdmin::Replace(uint32_t from, uint32_t to, uint32_t voters) const {
  return Await(client_, options_,
               [=](AdminCaller& admin, AdminCaller::Done done) { admin.Replace(from, to, voters, std::move(done)); });
}

absl::Status GroupAdmin::Drain(uint32_t process, uint32_t voters) const {
  return Await(client_, options_,
               [=](AdminCaller& admin, AdminCaller::Done done) { admin.Drain(process, voters, std::move(done)); });
}

absl::Status GroupAdmin::Replicate(uint32_t voters) const {
  return Await(client_, options_,
               [=](AdminCaller& admin, AdminCaller::Done done) { admin.Replicate(voters, std::move(done)); });
}

absl::Status GroupAdmin::Forget(uint32_t process) const {
  return Await(client_, options_,
               [=](AdminCaller& admin, AdminCaller::Done done) { admin.Forget(process, std::move(done)); });
}

absl::Status GroupAdmin::ForceRestart(uint64_t group, uint32_t survivor) const {
  return Follow(client_, options_, group, client::PlanForceRestart(survivor));
}

absl::Status GroupAdmin::Backup(uint64_t group, std::string name, uint32_t process, ReadLevel level) const {
  return Follow(client_, options_, group, client::PlanBackup(std::move(name), process, level == ReadLevel::kStale));
}

absl::Status GroupAdmin::Restore(uint64_t group, std::string kind, std::string name, uint64_t source,
                                 uint32_t process) const {
  return Follow(client_, options_, group, client::PlanRestore(std::move(kind), std::move(name), source, process));
}

}  // namespace lockstep
