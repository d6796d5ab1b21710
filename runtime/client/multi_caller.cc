#include "runtime/client/multi_caller.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "runtime/client/port_connection.h"
#include "runtime/client/progress_clock.h"

namespace lockstep::client {
namespace {

// The client drops a server process after this many failed connection attempts, if no other server lists it as
// a peer. It does not drop the process at once, because a server that has just restarted lists only itself.
constexpr int kFailuresBeforeForgetting = 60;
// An error message lists the errors of at most this many server processes.
constexpr int kReasonsMax = 5;

}  // namespace

struct MultiCaller::Process {
  std::unique_ptr<PortConnection> connection;
  // This flag is true if the server process is connected and belongs to this cluster. The client has then
  // subscribed to the process's status updates for all groups in use.
  bool is_usable = false;
  absl::Status last_error = absl::UnavailableError("not connected yet");
  int failures = 0;
  bool is_new = true;  // The first attempt to connect has not ended.
  // Holds the pending requests of CallProcess by their ids. They have been sent unless `is_new`.
  std::map<uint64_t, std::pair<runtime::ClientCall, ProcessDone>> calls;
};

struct MultiCaller::Group {
  Group(uint64_t group, uint64_t sent_calls, const Host& host)
      : id(group), call_id_offset(sent_calls), clock(host.clock), refusal_timer(host.scheduler) {}

  const uint64_t id;
  // This offset is added to the ids of the requests sent for this group. The client can evict an idle group and
  // later use it again, and a late reply to an old request must then not match a new request.
  const uint64_t call_id_offset;
  ProgressClock clock;
  std::unique_ptr<Caller> caller;
  // Both maps are keyed by process address. The Caller owns the connections.
  std::map<std::string, GroupConnection*> connections;
  std::map<std::string, runtime::ClientGroupStatus> statuses;  // Only usable processes have an entry.
  size_t pending = 0;
  uint64_t last_call = 0;
  runtime::Timer refusal_timer;
};

// GroupConnection is one group's share of the connection to a process. It is up while that process serves the group.
class MultiCaller::GroupConnection final : public MemberConnection {
 public:
  GroupConnection(const Group& group, uint64_t& sent_calls, std::string address, Callbacks callbacks)
      : group_(group), sent_calls_(sent_calls), address_(std::move(address)), callbacks_(std::move(callbacks)) {}

  bool is_up() const override { return port_ != nullptr; }
  const std::string& address() const override { return address_; }
  const runtime::ClientWelcome& welcome() const override { return port_->welcome(); }
  const runtime::ClientMemberStatus& member_status() const override { return status_; }
  void Send(runtime::ClientCall call, std::string_view prefix) override {
    ++sent_calls_;
    call.id += group_.call_id_offset;
    call.group = group_.id;
    port_->Send(std::move(call), prefix);
  }

  void OnServing(PortConnection& port, const runtime::ClientGroupStatus& status) {
    port_ = &port;
    status_ = {status.term, status.leads, {}};
    callbacks_.member_status();
  }
  void OnLost(const absl::Status& why) {
    if (std::exchange(port_, nullptr) != nullptr) callbacks_.lost(why);
  }
  void OnReply(runtime::ClientReply reply) const {
    if (reply.id <= group_.call_id_offset) return;
    reply.id -= group_.call_id_offset;
    callbacks_.reply(reply);
  }

 private:
  const Group& group_;
  uint64_t& sent_calls_;
  const std::string address_;
  const Callbacks callbacks_;
  PortConnection* port_ = nullptr;
  runtime::ClientMemberStatus status_;
};

MultiCaller::MultiCaller(const Host& host, const std::vector<std::string>& processes, const MultiCallerOptions& options)
    : host_(host),
      options_(options),
      initial_addresses_(processes.begin(), processes.end()),
      cluster_(options.caller.connection.cluster),
      forget_timer_(host.scheduler),
      close_timer_(host.scheduler) {
  for (const std::string& address : processes) AddProcess(address);
}

MultiCaller::~MultiCaller() {
  ending_ = true;
  // The callbacks of pending requests run here, while the groups that they refer to still exist.
  for (const auto& [id, group] : groups_) group->caller.reset();
}

void MultiCaller::Call(uint64_t group_id, CallKind kind, std::string bytes, Done done, int64_t timeout_micros) {
  if (ending_) return;
  Group& group = UseGroup(group_id);
  ++group.pending;
  group.last_call = ++calls_;
  auto finish = [this, &group, done = std::move(done)](Answer answer) {
    if (--group.pending == 0) {
      group.refusal_timer.Stop();
      if (groups_.size() > options_.groups_max) ScheduleForgetting();
    }
    if (absl::IsDeadlineExceeded(answer.why)) answer.why = ExplainTimeout(group, answer.why);
    done(std::move(answer));
  };
  group.caller->Call(kind, std::move(bytes), std::move(finish), timeout_micros);
  if (group.pending == 1) ScheduleRefusal(group);
}

void MultiCaller::Transfer(uint64_t group, CallKind kind, std::string bytes, Done done, int64_t timeout_micros) {
  if (ending_) return;
  ProgressClock& clock = UseGroup(group).clock;
  clock.Begin(calls_);
  auto finish = [&clock, id = calls_, done = std::move(done)](Answer answer) {
    clock.End(id, answer.ok());
    done(std::move(answer));
  };
  Call(group, kind, std::move(bytes), std::move(finish), timeout_micros);
}

void MultiCaller::Close(int64_t timeout_micros, std::function<void()> closed) {
  ending_ = true;
  closing_groups_ = groups_.size();
  if (groups_.empty()) return close_timer_.Set(0, std::move(closed));
  for (const auto& [id, group] : groups_) {
    group->caller->Close(timeout_micros, [this, closed] {
      if (--closing_groups_ == 0) close_timer_.Set(0, closed);
    });
  }
}

void MultiCaller::RotateStaleMember(uint64_t group) {
  const auto at = groups_.find(group);
  if (!ending_ && at != groups_.end()) at->second->caller->RotateStaleMember();
}

// ---- Connections to server processes -------------------------------------------------------------------

std::vector<std::string> MultiCaller::processes() const {
  std::vector<std::string> addresses;
  addresses.reserve(processes_.size());
  for (const auto& [address, process] : processes_) addresses.push_back(address);
  return addresses;
}

void MultiCaller::CallProcess(const std::string& address, std::string bytes, ProcessDone done) {
  AddProcess(address);
  Process& process = *processes_.at(address);
  const runtime::ClientCall call{.id = ++sent_calls_, .bytes = runtime::SharedBytes(std::move(bytes))};
  process.calls[call.id] = {call, std::move(done)};
  if (process.is_usable) return process.connection->Send(call, "");
  if (!process.is_new) FailCalls(process);
}

void MultiCaller::FailCalls(Process& process) {
  process.is_new = false;
  for (auto& [id, call] : std::exchange(process.calls, {})) {
    host_.scheduler.RunAfter(0, lifetime_.Guard([done = std::move(call.second), why = process.last_error] {
      done(absl::UnavailableError(why.message()));
    }));
  }
}

void MultiCaller::AddProcess(const std::string& address) {
  std::unique_ptr<Process>& entry = processes_[address];
  if (entry != nullptr) return;
  entry = std::make_unique<Process>();
  Process& process = *entry;
  MemberConnection::Callbacks callbacks;
  callbacks.member_status = [this, &process] { OnProcessStatus(process); };
  callbacks.reply = [this, &process](const runtime::ClientReply& reply) { OnReply(process, reply); };
  callbacks.lost = [this, &process](const absl::Status& why) { OnProcessLost(process, why); };
  process.connection = std::make_unique<PortConnection>(
      host_.scheduler, host_.entropy, host_.network, address, options_.caller.connection, std::move(callbacks),
      [this, &process](const runtime::ClientGroupStatus& status) { OnGroupStatus(process, status); },
      [this, address](int64_t wait_micros) {
        for (const auto& [id, group] : groups_) group->clock.OnBacklog(address, wait_micros);
      });
}

void MultiCaller::OnProcessStatus(Process& process) {
  PortConnection& connection = *process.connection;
  if (cluster_ == 0) cluster_ = connection.welcome().cluster;
  if (connection.welcome().cluster != cluster_) {
    process.last_error = absl::FailedPreconditionError("it belongs to another cluster");
    return FailCalls(process);
  }
  for (const std::string& address : connection.member_status().members) AddProcess(address);
  if (std::exchange(process.is_usable, true)) return;
  process.failures = 0;
  process.is_new = false;
  for (const auto& [id, call] : process.calls) connection.Send(call.first, "");
  for (const auto& [id, group] : groups_) connection.Send(runtime::ClientWatch{id});
}

void MultiCaller::OnProcessLost(Process& process, const absl::Status& why) {
  process.last_error = why;
  FailCalls(process);
  process.failures = std::min(process.failures + 1, kFailuresBeforeForgetting);
  if (process.failures == kFailuresBeforeForgetting) ScheduleForgetting();
  if (!std::exchange(process.is_usable, false)) return;
  const std::string& address = process.connection->address();
  for (const auto& [id, group] : groups_) {
    group->statuses.erase(address);
    group->refusal_timer.Stop();
    if (const auto at = group->connections.find(address); at != group->connections.end()) at->second->OnLost(why);
  }
}

// Schedules the removal of idle groups, and of server processes that have left the cluster. They are destroyed in a
// separate task, because their callbacks may be running now.
void MultiCaller::ScheduleForgetting() {
  if (forget_timer_.is_set()) return;
  forget_timer_.Set(0, [this] {
    if (ending_) return;
    ForgetDepartedProcesses();
    ForgetIdleGroups();
  });
}

void MultiCaller::ForgetDepartedProcesses() {
  std::set<std::string> listed;
  for (const auto& [address, process] : processes_) {
    if (!process->is_usable) continue;
    const std::vector<std::string>& known = process->connection->member_status().members;
    listed.insert(known.begin(), known.end());
  }
  if (listed.empty()) return;
  const size_t erased = std::erase_if(processes_, [this, &listed](const auto& entry) {
    return entry.second->failures == kFailuresBeforeForgetting && !listed.contains(entry.first) &&
           !initial_addresses_.contains(entry.first);
  });
  if (erased == 0) return;
  for (const auto& [id, group] : groups_) ScheduleRefusal(*group);
}

// ---- Groups --------------------------------------------------------------------------------------------

MultiCaller::Group& MultiCaller::UseGroup(uint64_t id) {
  std::unique_ptr<Group>& entry = groups_[id];
  if (entry != nullptr) return *entry;
  entry = std::make_unique<Group>(id, sent_calls_, host_);
  Group& group = *entry;
  const auto connect = [this, &group](const std::string& address, MemberConnection::Callbacks callbacks) {
    auto connection = std::make_unique<GroupConnection>(group, sent_calls_, address, std::move(callbacks));
    group.connections[address] = connection.get();
    return std::unique_ptr<MemberConnection>(std::move(connection));
  };
  const Host host{group.clock, host_.scheduler, host_.entropy, host_.network};
  group.caller = std::make_unique<Caller>(host, Caller::Connect(connect), options_.caller);
  for (const auto& [address, process] : processes_) {
    if (process->is_usable) process->connection->Send(runtime::ClientWatch{id});
  }
  return group;
}

void MultiCaller::OnGroupStatus(Process& process, const runtime::ClientGroupStatus& status) {
  const auto found = groups_.find(status.group);
  if (found == groups_.end() || !process.is_usable) return;
  Group& group = *found->second;
  const std::string& address = process.connection->address();
  group.statuses[address] = status;
  ScheduleRefusal(group);
  if (status.serving.ok()) {
    group.caller->AddMember(address);
    group.connections.at(address)->OnServing(*process.connection, status);
  } else if (const auto at = group.connections.find(address); at != group.connections.end()) {
    at->second->OnLost(status.serving);
  }
}

void MultiCaller::OnReply(Process& process, const runtime::ClientReply& reply) {
  if (reply.group == 0) {
    const auto call = process.calls.extract(reply.id);
    if (call.empty()) return;
    const ProcessDone& done = call.mapped().second;
    return reply.why.ok() ? done(std::string(reply.bytes.view())) : done(reply.why);
  }
  const auto group = groups_.find(reply.group);
  if (group == groups_.end()) return;
  const auto at = group->second->connections.find(process.connection->address());
  if (at != group->second->connections.end()) at->second->OnReply(reply);
}

void MultiCaller::ForgetIdleGroups() {
  if (groups_.size() <= options_.groups_max) return;
  std::vector<std::pair<uint64_t, uint64_t>> idle;  // Each pair holds a group's `last_call` and the group's id.
  for (const auto& [id, group] : groups_) {
    if (group->pending == 0) idle.emplace_back(group->last_call, id);
  }
  std::ranges::sort(idle);
  // Evicting down to 90% of the limit amortizes the cost of the scan over many new groups.
  const size_t excess = groups_.size() - (options_.groups_max - options_.groups_max / 10);
  idle.resize(std::min(idle.size(), excess));
  for (const auto& [last_call, id] : idle) {
    groups_.erase(id);
    for (const auto& [address, process] : processes_) {
      if (process->is_usable) process->connection->Send(runtime::ClientWatch{.group = id, .watches = false});
    }
  }
}

// ---- Errors --------------------------------------------------------------------------------------------

// Returns an error if every known process has said that it will not serve the group.
absl::Status MultiCaller::FindRefusal(const Group& group) const {
  if (group.statuses.size() < processes_.size()) return absl::OkStatus();
  std::optional<absl::Status> specific;
  for (const auto& [address, status] : group.statuses) {
    if (status.serving.ok() || absl::IsUnavailable(status.serving)) return absl::OkStatus();
    if (!absl::IsNotFound(status.serving)) {
      specific = absl::Status(status.serving.code(), absl::StrCat(address, ": ", status.serving.message()));
    }
  }
  return specific.value_or(
      absl::NotFoundError(absl::StrCat("none of the ", processes_.size(), " known processes hosts group ", group.id,
                                       ": check the id, or give the client the address of a process that hosts it. "
                                       "Create the group only if it is new, and restore it if it is lost")));
}

// Starts or cancels the timer that refuses the pending requests of a group that no process hosts.
void MultiCaller::ScheduleRefusal(Group& group) {
  if (group.pending == 0 || FindRefusal(group).ok()) return group.refusal_timer.Stop();
  if (group.refusal_timer.is_set()) return;
  group.refusal_timer.Set(options_.unknown_group_micros, [this, &group] {
    const absl::Status refusal = FindRefusal(group);
    if (refusal.ok()) return;
    group.caller->FailPending(refusal);
    ScheduleRefusal(group);  // The failed requests' callbacks may have submitted new requests.
  });
}

absl::Status MultiCaller::ExplainTimeout(const Group& group, const absl::Status& timeout) const {
  bool is_served = false;
  for (const auto& [address, status] : group.statuses) {
    if (status.leads) return absl::DeadlineExceededError(absl::StrCat("group ", group.id, ": ", timeout.message()));
    is_served = is_served || status.serving.ok();
  }
  std::string message = absl::StrCat("group ", group.id, ": the request timed out, and no reachable process ",
                                     is_served ? "leads" : "serves", " the group");
  int reasons = 0;
  for (const auto& [address, process] : processes_) {
    const auto status = group.statuses.find(address);
    if (process->is_usable && status == group.statuses.end()) continue;
    const absl::Status& why = process->is_usable ? status->second.serving : process->last_error;
    if (why.ok() || absl::IsNotFound(why) || ++reasons > kReasonsMax) continue;
    absl::StrAppend(&message, "; ", absl::StartsWith(why.message(), address) ? "" : address + ": ", why.message());
  }
  return absl::DeadlineExceededError(message);
}

}  // namespace lockstep::client
