#include "extras/groups/sim/workload.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/sim/machines.h"
#include "runtime/limits/admission_queue.h"

namespace lockstep::sim::multi {
namespace {

constexpr uint32_t kClientsPerProcess = 4;
constexpr int64_t kPatientTimeouts = 100;
constexpr int64_t kBurstMin = 20;
constexpr int64_t kBurstMax = 100;
// One burst in four also exceeds the window of calls that a group admits.
constexpr int64_t kLargeBurst = runtime::AdmissionQueue::kUsualWindow;
// Values are this many times larger than in the other simulations, so that log writes span disk sectors and the log
// fills many segments.
constexpr uint32_t kPaddingFactor = 3;

}  // namespace

// The scenario's number of clients is meant for one group, so this workload adds two more clients.
Workload::Workload(Context& context)
    : context_(context), world_(context.world), objects_(context), clients_(world_.scenario.clients + 2) {
  for (uint32_t client = 0; client < clients_; client += kClientsPerProcess) {
    processes_.push_back(std::make_unique<ClientProcess>(context, context.tuning.caller));
  }
}

void Workload::Start() {
  is_stopped_ = false;
  busy_clients_ = clients_;
  for (uint32_t client = 0; client < busy_clients_; ++client) Think(client);
}

void Workload::StartPatiently() {
  client::MultiCallerOptions options = context_.tuning.caller;
  options.caller.default_timeout_micros = timeout_micros_ = kPatientTimeouts * context_.pace_micros();
  for (auto& process : processes_) process = std::make_unique<ClientProcess>(context_, options);
  Start();
}

int64_t Workload::unserved_get_micros() const { return context_.tuning.object_client.read_attempts * timeout_micros_; }

void Workload::RestartProcess() {
  std::unique_ptr<ClientProcess>& process = processes_[world_.choices.Below(processes_.size())];
  process.reset();
  process = std::make_unique<ClientProcess>(context_, context_.tuning.caller);
}

void Workload::Think(uint32_t client) {
  const auto stream = world_.DrawAs(StreamKind::kClient, client);
  context_.tasks.RunAfter(1 + world_.choices.Between(0, world_.scenario.think_time_max_micros), [this, client] {
    if (is_stopped_) {
      --busy_clients_;
      return;
    }
    const auto acting = world_.DrawAs(StreamKind::kClient, client);
    GroupRecord* const group = DrawGroup();
    if (group == nullptr) return Think(client);
    if (world_.faults_on && !group->stores_objects() && world_.choices.Chance(context_.tuning.burst_ppm)) {
      return SendBurst(client, *group);
    }
    Begin(*group, DrawCommand(client, *group), [this, client](bool) { Think(client); });
  });
}

// Returns a random group that clients may use, or null. During the faults, sometimes destroyed groups are included too.
GroupRecord* Workload::DrawGroup() {
  const bool includes_destroyed =
      world_.faults_on && !world_.scenario.has_disturbances() && world_.choices.Below(16) == 15;
  std::vector<GroupRecord*> groups;
  for (auto& [id, group] : context_.groups) {
    if (group.is_awaited && world_.choices.Below(4) != 3) return &group;
    const bool rests = group.is_idle && group.is_written;
    if (group.is_open && !rests && (includes_destroyed || !group.is_destroyed)) groups.push_back(&group);
  }
  return groups.empty() ? nullptr : context_.Pick(groups);
}

Command Workload::DrawCommand(uint32_t client, const GroupRecord& group) {
  const Scenario& scenario = world_.scenario;
  Choices& choices = world_.choices;
  Command command{.client = client, .key = static_cast<uint32_t>(choices.Below(scenario.keys))};
  if (choices.Chance(scenario.read_ppm * 2 / 3)) {
    command.kind = OperationKind::kRead;
    return command;
  }
  command.argument = ++last_value_;
  if (group.stores_objects()) {
    const uint64_t draw = choices.Below(16);
    if (draw >= 13) command.argument = draw == 15 ? kEmptyObject : 0;
  } else if (choices.Chance(scenario.compare_and_set_ppm)) {
    command.kind = OperationKind::kCompareAndSet;
    command.expected = seen_[{group.id, command.key}];
  }
  return command;
}

// Proposes enough commands at once to overload a group that is slow. So many concurrent writes would make the history
// undecidable, so they go to a register that nobody reads, and Finish checks that no refused one was executed.
void Workload::SendBurst(uint32_t client, GroupRecord& group) {
  const auto pending = std::make_shared<int64_t>(world_.choices.Between(kBurstMin, kBurstMax));
  if (world_.choices.Below(4) == 3) *pending += kLargeBurst;
  context_.Log(0, absl::StrCat("group ", group.id, ": client ", client, " proposes ", *pending, " commands at once"));
  for (int64_t left = *pending; left > 0; --left) {
    const std::string request = "burst=" + EncodeRegisterValue(++last_value_, group.id, 0);
    const auto record = [this, client, request, pending](const lockstep::Answer& answer) {
      if (world_.over) return;
      if (answer.outcome == Outcome::kRefused) refused_.insert(request);
      if (absl::IsResourceExhausted(answer.why) && !context_.has_fault(Fault::kDiskFull))
        context_.Reach(Goal::kOverloadRefused);
      if (--*pending == 0) Think(client);
    };
    ProcessOf(client).caller().Call(group.id, client::MultiCaller::CallKind::kPropose, request, record);
  }
}

ClientProcess& Workload::ProcessOf(uint32_t client) {
  return *processes_[client / kClientsPerProcess % processes_.size()];
}

void Workload::Read(GroupRecord& group, uint32_t key, Done done) {
  Begin(group, {.client = next_client_++, .kind = OperationKind::kRead, .key = key}, std::move(done));
}

void Workload::Write(GroupRecord& group, uint32_t key, Done done) {
  Begin(group, {.client = next_client_++, .key = key, .argument = ++last_value_}, std::move(done));
}

void Workload::DeleteObject(GroupRecord& group, uint32_t key, Done done) {
  Begin(group, {.client = next_client_++, .key = key}, std::move(done));
}

void Workload::WriteUnread(GroupRecord& group, size_t program, Done done) {
  const std::string request = "burst=" + EncodeRegisterValue(++last_value_, group.id, 0);
  const std::string call = absl::StrCat("program ", program, " proposes '", request, "'");
  context_.Log(0, absl::StrCat("group ", group.id, ": ", call));
  const auto check = [this, &group, request, call, begun = world_.now,
                      done = std::move(done)](const lockstep::Answer& answer) {
    if (world_.over) return;
    context_.Log(0, absl::StrCat("group ", group.id, ": ", call, ": ", answer.ok() ? "done" : answer.why.ToString()));
    const auto is_this = [&request](const auto& entry) { return entry.second == request; };
    if (answer.ok() && std::ranges::none_of(group.executed, is_this)) {
      context_.Fail("Linearizability", group, kNoNode,
                    absl::StrCat(call, " at ", begun / 1000, " ms\nexpected: an entry that executes it, or a failure",
                                 "\nactual:   success with the reply '", absl::CHexEscape(answer.reply),
                                 "', but no replica has executed it. The trace calls the serving replicas group ",
                                 group.checks().id));
    }
    done(answer.ok());
  };
  ClientProcess& process = lasting_processes_.try_emplace(program, context_, context_.tuning.caller).first->second;
  process.caller().Call(group.id, client::MultiCaller::CallKind::kPropose, request, check);
}

void Workload::Begin(GroupRecord& group, const Command& command, Done done) {
  ClientProcess& process = ProcessOf(command.client);
  const auto operation = std::make_shared<Operation>(context_, group, command, std::move(done));
  process.Track(operation);
  if (!group.stores_objects()) return BeginOnRegister(process, operation);
  command.kind == OperationKind::kRead ? objects_.Read(process, operation) : objects_.Write(process, operation);
}

void Workload::BeginOnRegister(ClientProcess& process, const std::shared_ptr<Operation>& operation) {
  using CallKind = client::MultiCaller::CallKind;
  const Command& command = operation->command();
  const GroupRecord& group = operation->group();
  const bool reads = command.kind == OperationKind::kRead;
  std::string request = KeyName(command.key);
  if (command.kind == OperationKind::kCompareAndSet) absl::StrAppend(&request, ":", register_values_[command.expected]);
  if (!reads) {
    const size_t padding_bytes = world_.choices.Below(kPaddingFactor * world_.scenario.command_bytes_max + 1);
    register_values_[command.argument] = EncodeRegisterValue(command.argument, group.id, padding_bytes);
    absl::StrAppend(&request, "=", register_values_[command.argument]);
  }
  const bool by_lease = reads && world_.choices.Chance(world_.scenario.lease_read_ppm);
  const CallKind kind = !reads ? CallKind::kPropose : by_lease ? CallKind::kReadLease : CallKind::kReadLinearizable;
  process.caller().Call(
      group.id, kind, std::move(request), [this, operation, reads, begun = world_.now](const lockstep::Answer& answer) {
        CheckCall(world_, 0, begun, reads ? "a read" : "a write", answer.ok() ? "" : answer.why.ToString());
        if (!answer.ok()) return operation->End(reads ? Answer::kFailed : AnswerOf(answer.outcome), 0, answer.why);
        // The reply to every command is the register's previous value.
        const Command& asked = operation->command();
        const std::optional<uint64_t> value = DecodeRegisterValue(answer.reply);
        if (!value.has_value() || register_values_[*value] != answer.reply) {
          return context_.Fail("Linearizability", operation->group(), kNoNode, "no client has written " + answer.reply);
        }
        if (reads) seen_[{operation->group().id, asked.key}] = *value;
        operation->End(Answer::kOk, reads ? *value : uint64_t{*value == asked.expected}, answer.why);
      });
}

HistoryVerdict Workload::Finish() {
  for (auto& [id, group] : context_.groups) {
    for (const auto& [index, command] : group.executed) {
      if (!refused_.contains(command)) continue;
      context_.Fail("Linearizability", group, kNoNode, absl::StrCat("entry ", index, " was refused: ", command));
      return HistoryVerdict::kNotLinearizable;
    }
    group.history.Finish();
    if (group.history.verdict() == History::Verdict::kLinearizable) continue;
    context_.Fail("Linearizability", group, kNoNode, group.history.Evidence());
    const bool is_wrong = group.history.verdict() == History::Verdict::kNotLinearizable;
    return is_wrong ? HistoryVerdict::kNotLinearizable : HistoryVerdict::kUndecided;
  }
  return HistoryVerdict::kLinearizable;
}

}  // namespace lockstep::sim::multi
