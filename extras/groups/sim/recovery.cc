#include "extras/groups/sim/recovery.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/objects/object_inspection.h"
#include "extras/groups/sim/machines.h"
#include "extras/groups/sim/process_checker.h"
#include "extras/groups/sim/space_checks.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {
namespace {

// A group shows progress by committing more entries than a new leader and the writes in flight account for.
constexpr Index kEntriesOfProgress = 8;
constexpr int64_t kLoadTimeouts = 5;
// While one group is stalled, the other groups must serve requests within this many election timeouts.
constexpr int64_t kStallTimeouts = 60;
// To simulate bit rot in a replica, one bit is flipped at intervals of this many bytes in each of its object data
// files.
constexpr size_t kRotStride = 37;

std::string FindMissingChunk(const Context& context, Host& host) {
  for (const auto& [id, group] : context.groups) {
    const runtime::Group* const replica = group.stores_objects() ? host.FindWorking(id) : nullptr;
    if (replica == nullptr || !group.voters.contains(replica->state().id)) continue;
    const runtime::objects::ObjectReplica& objects = *FindObjects(*host.groups(), id);
    for (uint32_t key = 0; key < context.world.scenario.keys; ++key) {
      for (const auto& entry : EntriesOf(objects, KeyName(key)).value_or(std::vector<runtime::DataReference>())) {
        if (!PacksOf(objects)->Contains(entry)) return absl::StrCat("group ", id, " lacks a chunk of ", KeyName(key));
      }
    }
  }
  return "";
}

std::string FindHeldForClients(const Context&, Host& host) {
  host.process()->network().ExpireKeepAlives();
  const size_t calls = host.groups()->client_calls();
  const size_t bytes = host.groups()->client_buffer_bytes();
  return calls + bytes == 0 ? "" : absl::StrCat("it holds ", calls, " calls and ", bytes, " bytes");
}

}  // namespace

Recovery::Recovery(Context& context, Hosts& hosts, Operator& person, Workload& workload, Nemesis& nemesis)
    : context_(context),
      world_(context.world),
      hosts_(hosts),
      operator_(person),
      workload_(workload),
      nemesis_(nemesis),
      steps_(context, context.pace_micros() / 2, [&context](const std::string& line) { context.Log(0, line); }) {}

void Recovery::Run() {
  if (world_.scenario.has_disturbances()) {
    workload_.Stop();
    if (!Settle() || !Serve() || !ReadObjectsOnAllReplicas() || !ReturnSpace()) return;
    if (world_.choices.Below(2) == 0 ? TryObjectLimit() : TryReplicaLimit()) context_.Reach(Goal::kRecovered);
    return;
  }
  if (world_.choices.Below(3) == 2 && !ServeWithoutServer()) return;
  if (!KeepLoadUntilLevel()) return;
  workload_.Stop();
  if (!Settle() || !RefuseNamesake() || !Serve()) return;
  if (world_.scenario.steady_load && !CompareLoad()) return;
  if ((world_.choices.Below(4) == 3 && !ServeUnderLoad()) || !CatchUpUnderLoad()) return;
  if (world_.choices.Below(5) == 4) {
    if (SurviveDisaster()) context_.Reach(Goal::kRecovered);
    return;
  }
  if (!RepairRottenPacks() || !ReadObjectsOnAllReplicas() || !ReturnSpace() || !TransferOverSlowLinks()) return;
  const std::optional<OlderCopy>& older_copy = nemesis_.older_copy();
  const bool has_copy = older_copy.has_value() && hosts_[older_copy->process.number - 1].id() == older_copy->process;
  if (has_copy ? RefuseOlderCopy(*older_copy) : ServeBesideStalledGroup() && SurviveLostChunks())
    context_.Reach(Goal::kRecovered);
}

void Recovery::RunSteps(int64_t bound_micros) {
  const int64_t deadline = world_.now + bound_micros;
  while (!world_.failed() && !steps_.is_idle() && world_.now < deadline) context_.RunNextTask();
}

bool Recovery::Finish(const char* property, int64_t bound_micros) {
  RunSteps(bound_micros);
  if (!steps_.is_idle() && world_.checks.liveness) {
    world_.Fail(property, kNoNode, "after the healing, this never happened: " + steps_.Describe());
  }
  return !world_.failed() && steps_.is_idle();
}

void Recovery::Await(const std::string& what, Condition condition) {
  steps_.Await(what, [this, condition = std::move(condition)] {
    const std::string wrong = condition();
    steps_.SetError(wrong);
    return wrong.empty();
  });
}

void Recovery::AwaitOnAllHosts(const std::string& what, std::string (*find)(const Context&, Host&)) {
  for (Host& host : hosts_) {
    Await(absl::StrCat("server ", host.number(), " ", what),
          [this, &host, find] { return host.groups() == nullptr ? "it is not running" : find(context_, host); });
  }
}

runtime::Completion Recovery::Conclude(StepQueue::Done done) {
  return [this, done = std::move(done)](const absl::Status& status) {
    steps_.SetError(status.ToString());
    done(status.ok());
  };
}

void Recovery::PlanWriteAndRead(GroupRecord& group) {
  steps_.Retry(absl::StrCat("group ", group.id, " serves a write"),
               [this, &group](StepQueue::Done done) { workload_.Write(group, 0, std::move(done)); });
  steps_.Retry(absl::StrCat("group ", group.id, " serves a read"),
               [this, &group](StepQueue::Done done) { workload_.Read(group, 0, std::move(done)); });
}

// ---- Liveness.

std::string Recovery::FindUnsettled() {
  if (!workload_.is_quiet()) return "an operation of a client has not ended";
  if (std::ranges::any_of(hosts_, &Host::is_damaged)) return "mishandled files have not been put back";
  return operator_.DescribePending().value_or(FindLaggard());
}

std::string Recovery::FindLaggard() {
  for (const GroupRecord* group : context_.OpenGroups()) {
    const std::vector<Host*> leaders = FindLeaders(hosts_, group->id);
    if (leaders.size() != 1) return absl::StrCat("group ", group->id, " has ", leaders.size(), " leaders");
    const Index last = leaders.front()->FindWorking(group->id)->state().log.last_index();
    for (const NodeId voter : group->voters) {
      const runtime::Group* const replica = hosts_[voter.number - 1].FindWorking(group->id);
      if (replica != nullptr && replica->state().applied_index == last && replica->ready().ok()) continue;
      return absl::StrCat("group ", group->id, ": ", ToString(voter), " has not applied entry ", last, ": ",
                          replica == nullptr ? "it does not work" : replica->ready().ToString());
    }
  }
  return "";
}

// The leaders are balanced if no single leadership transfer would spread them more evenly over the servers.
std::string Recovery::FindImbalance() {
  std::map<uint32_t, int> led;
  std::map<const GroupRecord*, uint32_t> leader_of;
  for (const GroupRecord* group : context_.OpenGroups()) {
    const std::vector<Host*> leaders = FindLeaders(hosts_, group->id);
    if (leaders.size() != 1) return absl::StrCat("group ", group->id, " has ", leaders.size(), " leaders");
    ++led[leader_of[group] = leaders.front()->number()];
  }
  for (const GroupRecord* group : context_.OpenGroups()) {
    const uint32_t leader = leader_of[group];
    for (const NodeId voter : group->voters) {
      if (led[leader] <= led[voter.number] + 1) continue;
      return absl::StrCat("server ", leader, " leads ", led[leader], " groups, among them ", group->id, ", and server ",
                          voter.number, " leads ", led[voter.number]);
    }
  }
  return "";
}

// Keeps a server down while the clients go on. Every group that has an intact majority without it must commit.
bool Recovery::ServeWithoutServer() {
  Host& host = hosts_[world_.choices.Below(hosts_.size())];
  context_.Log(host.number(), "stays down");
  host.SetHeldDown(true);
  host.Stop();
  for (GroupRecord* group : context_.OpenGroups()) {
    const NodeId voter = group->VoterOn(host.number());
    if (voter == kNoNode || !operator_.CanLose(*group, voter)) continue;
    steps_.Await(absl::StrCat("group ", group->id, " commits without server ", host.number()),
                 [group, index = group->checks().monitor.committed_index()] {
                   group->is_written = false;
                   group->is_awaited = group->checks().monitor.committed_index() <= index + kEntriesOfProgress;
                   return !group->is_awaited;
                 });
    steps_.Do([this] { context_.Reach(Goal::kMajorityServed); });
  }
  steps_.Do([&host] { host.SetHeldDown(false); });
  return Finish("Liveness");
}

// A large object takes many rounds of the log, so groups of objects get only deletions.
int Recovery::BeginRound(const LoadComparison::Done& done) {
  if (operator_.DescribePending().has_value()) return 0;
  int calls = 0;
  for (GroupRecord* group : context_.OpenGroups()) {
    const auto end = [done, id = group->id](bool ok) {
      done(ok ? "" : absl::StrCat("a call to group ", id, " fails"));
    };
    ++calls;
    if (group->stores_objects()) {
      workload_.DeleteObject(*group, 0, end);
      continue;
    }
    ++calls;
    workload_.Write(*group, 0, end);
    workload_.Read(*group, 0, end);
  }
  return calls;
}

// Like every phase that writes, this one ends when all replicas have its writes. SurviveDisaster relies on that.
bool Recovery::CompareLoad() {
  load_.MeasureAfter();
  Await("all replicas catch up with the load", [this] { return FindUnsettled(); });
  return Finish("Liveness");
}

bool Recovery::ServeUnderLoad() {
  const uint64_t unknown = world_.counters.operations_unknown;
  context_.is_calm = true;
  workload_.StartPatiently();
  steps_.Sleep(kLoadTimeouts * context_.pace_micros());
  steps_.Do([this] { workload_.Stop(); });
  Await("all replicas catch up with the load", [this] { return FindUnsettled(); });
  if (!Finish("Liveness")) return false;
  context_.is_calm = false;
  if (world_.counters.operations_unknown != unknown && world_.checks.liveness) {
    world_.Fail("OutcomeKnown", kNoNode, "without faults, the outcome of a write is unknown");
  }
  context_.Reach(Goal::kServedUnderLoad);
  return !world_.failed();
}

bool Recovery::RefuseNamesake() {
  if (!context_.has_fault(Fault::kReusedId) || !operator_.AddStranger(/*founds=*/true)) return true;
  Await("the second group with the same id is deleted", [this] { return FindUnsettled(); });
  return Finish("Liveness");
}

bool Recovery::Settle() {
  Await("all procedures end, and all replicas catch up", [this] { return FindUnsettled(); });
  AwaitOnAllHosts("frees all that clients have used", FindHeldForClients);
  if (!Finish("Liveness")) return false;
  // A process asks for no leaders while an entry, which may wait for two syncs, takes an election timeout.
  const bool is_fast = 2 * world_.scenario.round_micros() < world_.scenario.election_timeout_micros;
  if (context_.tuning.placement.balances_leaders && is_fast)
    Await("the leaders are balanced", [this] { return FindImbalance(); });
  return Finish("LeadersBalanced");
}

// Checks that every group serves reads and writes. All keys are read first, so that no new write masks a lost one.
bool Recovery::Serve() {
  for (GroupRecord* group : context_.OpenGroups()) {
    for (uint32_t key = 0; key < world_.scenario.keys; ++key) {
      steps_.Retry(absl::StrCat("group ", group->id, " returns ", KeyName(key)),
                   [this, group, key](StepQueue::Done done) { workload_.Read(*group, key, std::move(done)); });
    }
    if (!Finish(group->stores_objects() ? "ObjectIntact" : "Liveness")) return false;
    PlanWriteAndRead(*group);
    if (!Finish("Liveness")) return false;
  }
  Await("all replicas apply the last entry", [this] { return FindUnsettled(); });
  return Finish("Liveness");
}

// ---- Objects and space.

// Objects are overwritten so often that random bit rot seldom hits one that is still in use later. This phase therefore
// damages all of a replica's object chunks, and leaves their repair either to a scrub or to the reads that follow.
bool Recovery::RepairRottenPacks() {
  if (!context_.has_fault(Fault::kDamagedBlock)) return true;
  Host& host = hosts_[context_.tuning.rotting_server - 1];
  for (GroupRecord* group : context_.OpenGroups()) {
    const runtime::Group* const replica = group->stores_objects() ? host.FindWorking(group->id) : nullptr;
    if (replica == nullptr || !operator_.CanLose(*group, replica->state().id)) continue;
    const NodeId id = replica->state().id;
    context_.Log(host.number(), absl::StrCat("group ", group->id, ": all packs rot"));
    group->replicas[id].is_damaged = true;
    const std::string directory = DirectoryOfReplica(context_.tuning, runtime::DiskRole::kData, group->id, id);
    for (const std::string& path : FilesAt(host.disk(), directory)) Rot(host.disk(), path, 0, kRotStride);
    if (world_.choices.Below(2) == 0) PlanReadsWithoutPeers(host, *group);
    if (world_.choices.Below(2) == 0) continue;
    // A scrub pass that is in progress may already be past some damaged chunks, so wait for the following pass too.
    const auto passes = std::make_shared<uint64_t>();
    steps_.Do([passes, &host, group] {
      if (host.FindWorking(group->id) != nullptr)
        *passes = FindObjects(*host.groups(), group->id)->status().scrub_passes + 2;
    });
    steps_.Retry(
        absl::StrCat("group ", group->id, ": a scrub repairs all chunks"), [=, this, &host](StepQueue::Done done) {
          host.Call([=, this, &host](const runtime::Completion& reply) { reply(Scrub(host, *group, *passes)); },
                    Conclude(std::move(done)));
        });
  }
  return Finish("ScrubRepairs");
}

// These reads fail, because no peer can repair their chunks. They must leave nothing behind.
void Recovery::PlanReadsWithoutPeers(Host& host, const GroupRecord& group) {
  steps_.Do([this, &host, &group] {
    for (Host& other : hosts_) {
      other.SetHeldDown(&other != &host);
      if (&other != &host && other.process() != nullptr) other.Crash();
    }
    for (uint32_t key = 0; key < world_.scenario.keys; ++key) {
      host.Call([=, this, &host, &group](runtime::Completion done) { ReadLocally(host, group, key, std::move(done)); },
                [](const absl::Status&) {});
    }
  });
  steps_.Sleep(static_cast<int64_t>(hosts_.size()) * context_.tuning.objects.fetch_timeout_micros);
  steps_.Do([this] { std::ranges::for_each(hosts_, [](Host& each) { each.SetHeldDown(false); }); });
  Await("the peers are back", [this] { return FindUnsettled(); });
}

// Returns OK once the scrub has completed `passes` passes, and the disk has the chunks of all objects intact.
absl::Status Recovery::Scrub(Host& host, const GroupRecord& group, uint64_t passes) {
  runtime::objects::ObjectReplica* const objects = FindObjects(*host.groups(), group.id);
  // Nothing is left to check if the damaged replica has stopped or been replaced. That happens when the damage
  // destroys a chunk of object data to which an entry in the replica's Raft log refers.
  if (host.FindWorking(group.id) == nullptr || !group.replicas.at(host.FindWorking(group.id)->state().id).is_damaged) {
    return absl::OkStatus();
  }
  if (objects->status().scrub_passes < passes) {
    objects->StartScrub();
    return absl::UnavailableError("the scrub is running");
  }
  const NodeId replica = host.FindWorking(group.id)->state().id;
  if (absl::Status status = CheckStoredChunks(context_, host.disk(), group.id, replica, *objects); !status.ok())
    return status;
  context_.Reach(Goal::kScrubRepaired);
  return absl::OkStatus();
}

// Reads the object with a stale read, which makes this replica use its local copy and repair that copy if it is
// damaged.
void Recovery::ReadLocally(Host& host, const GroupRecord& group, uint32_t key, runtime::Completion done) {
  runtime::Group* const replica = host.FindWorking(group.id);
  // The operator may have replaced a damaged replica meanwhile.
  if (replica == nullptr || !group.voters.contains(replica->state().id)) return done(absl::OkStatus());
  const auto check = [this, &group, done](const runtime::Answer& answer) {
    if (!answer.status.ok()) return done(answer.status);
    const auto reply = runtime::objects::DecodeReadReply(answer.reply);
    if (!reply.ok()) return done(absl::IsNotFound(reply.status()) ? absl::OkStatus() : reply.status());
    const ObjectRequests::Content* const content = workload_.objects().Identify(group, reply->object);
    done(content != nullptr && content->bytes == reply->bytes ? absl::OkStatus() : absl::DataLossError("wrong bytes"));
  };
  const std::string query = runtime::objects::EncodeRead(KeyName(key), 0, 0, kObjectBytesMax);
  if (const auto asked = replica->Read(query, ReadLevel::kStale, check); !asked.ok()) done(asked.status());
}

bool Recovery::ReadObjectsOnAllReplicas() {
  AwaitOnAllHosts("fetches the chunks that it lacks", FindMissingChunk);
  if (!Finish("ChunksHeld")) return false;
  for (const GroupRecord* group : context_.OpenGroups()) {
    if (!group->stores_objects()) continue;
    for (const NodeId voter : group->voters) {
      Host& host = hosts_[voter.number - 1];
      for (uint32_t key = 0; key < world_.scenario.keys; ++key) {
        const auto read = [=, this, &host](runtime::Completion done) { ReadLocally(host, *group, key, done); };
        steps_.Retry(absl::StrCat("group ", group->id, ": ", ToString(voter), " reads ", KeyName(key)),
                     [this, &host, read](StepQueue::Done done) { host.Call(read, Conclude(std::move(done))); });
      }
    }
  }
  return Finish("ObjectIntact");
}

bool Recovery::ReturnSpace() {
  AwaitOnAllHosts("bounds its log", FindOversizedLog);
  if (!Finish("LogBounded")) return false;
  for (GroupRecord* group : context_.OpenGroups()) {
    for (uint32_t key = 0; group->stores_objects() && key < world_.scenario.keys; ++key) {
      steps_.Retry(absl::StrCat("group ", group->id, " deletes ", KeyName(key)),
                   [this, group, key](StepQueue::Done done) { workload_.DeleteObject(*group, key, std::move(done)); });
    }
  }
  if (!Finish("Liveness")) return false;
  AwaitOnAllHosts("deletes its removed replicas", FindLeftovers);
  AwaitOnAllHosts("returns the space of deleted objects", FindUnreturnedPacks);
  if (!Finish("SpaceReturns")) return false;
  Await("all replicas apply the last entry", [this] { return FindUnsettled(); });
  return Finish("Liveness");
}

// ---- Checking that a stalled group does not block the other groups.

// Sends proposals to a group until the group refuses one.
void Recovery::Flood(Host& host, const GroupRecord& group) {
  const std::string command = "flood=" + EncodeRegisterValue(1, group.id, 0);
  runtime::Group* const replica = host.FindWorking(group.id);
  for (uint64_t sent = 0; replica != nullptr && sent <= context_.tuning.process.requests_max; ++sent) {
    if (replica->Propose(runtime::SharedBytes(std::string(command)), [](const runtime::Answer&) {}).ok()) continue;
    return context_.Reach(Goal::kStalledGroupAtBudget);
  }
}

bool Recovery::ServeBesideStalledGroup() {
  std::vector<GroupRecord*> others = context_.OpenGroups();
  const auto threaded = std::ranges::find(others, kThreadedRegistersKind, &GroupRecord::kind);
  if (threaded == others.end() || others.size() < 2) return true;
  const GroupRecord& stalled = **threaded;
  others.erase(threaded);
  const int64_t stall_micros = kStallTimeouts * context_.pace_micros();
  context_.Log(0, absl::StrCat("group ", stalled.id, ": all state machines hang"));
  for (Host& host : hosts_) {
    if (host.process() != nullptr) host.process()->StallReplicaUntil(stalled.id, world_.now + stall_micros);
  }
  for (Host* leader : FindLeaders(hosts_, stalled.id)) {
    leader->Call([this, leader, &stalled](const runtime::Completion&) { Flood(*leader, stalled); },
                 [](const absl::Status&) {});
  }
  steps_.Sleep(context_.pace_micros());
  for (GroupRecord* group : others) PlanWriteAndRead(*group);
  steps_.Do([this] { context_.Reach(Goal::kServedBesideStalledGroup); });
  return Finish("FailureIsolated", stall_micros);
}

}  // namespace lockstep::sim::multi
