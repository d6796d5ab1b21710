#include "extras/adapters/findings.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace lockstep::sim::adapter {
namespace {

using enum PortableProperty::Severity;

constexpr PortableProperty kPortableProperties[] = {
    {"ElectionSafety", kHarm, "A term may have only one leader, or two nodes accept conflicting writes."},
    {"LeaderCompleteness", kHarm,
     "A leader must have every committed entry, because it overwrites those that it lacks."},
    {"StateMachineSafety", kHarm, "All nodes must commit and apply the same entries, or their states diverge."},
    {"LogMatching", kHarm, "An index and a term must identify an entry and all before it, or logs differ unnoticed."},
    {"ApplyOnceInOrderProp", kHarm, "A node must apply exactly the committed commands of its log, in order."},
    {"AckedNeverLost", kHarm, "A write that was acknowledged must be committed, and must never be lost."},
    {"RequestEndsOnce", kHarm, "A refused proposal must never take effect; one that still may is `unknown`."},
    {"ReadFreshness", kHarm, "A read must see every write that was acknowledged or read before it began."},
    {"Linearizability", kHarm, "The clients' responses must fit a single order of their operations."},
    {"Liveness", kHarm, "Once a majority is healthy, writes must succeed and reach all of its members."},
    {"SendToPeer", kHarm, "A message must go to another node that exists."},
    {"LogWithoutGaps", kHarm, "The stored snapshot and log must cover every index, or a restart cannot recover."},
    {"OnlyRemovedNodesEnd", kHarm,
     "A node may end for good only once its removal is committed, or the others can still need it for a majority."},
    {"ElectedByQuorumProp", kDanger,
     "A leader needs a majority of votes that are on disk, or a voter can restart and elect a second leader."},
    {"QuorumLogInv", kDanger, "An entry may be committed only once a majority has it on disk, or a crash can lose it."},
    {"CommitOnlyCurrentTermProp", kDanger,
     "Copies commit only an entry of the leader's own term; a later leader can still overwrite an older one."},
    {"FollowerCommitBoundProp", kDanger, "A follower may commit only what a leader has committed."},
    {"CommitMonotonicProp", kDanger, "The commit index must not decrease while a node runs."},
    {"CommitWithinLogInv", kDanger, "A node may commit only entries that it has."},
    {"TermMonotonicProp", kDanger, "A node's term must never decrease, or it follows deposed leaders and votes twice."},
    {"VoteStableProp", kDanger, "A node must keep its vote for the whole term, or it can elect two leaders."},
    {"VoteOncePerTermInv", kDanger, "A node may vote only once in a term, or it can elect two leaders."},
    {"LeaderAppendOnly", kDanger, "A leader must never remove its own entries, because followers may have them."},
    {"PermittedLogChangesProp", kDanger,
     "A node may remove only uncommitted entries that conflict with its leader's; the leader counts on the others."},
    {"MonoLogInv", kDanger, "The terms in a log must not decrease, because elections compare the last one."},
    {"OneChangeAtATimeInv", kDanger,
     "A membership change must wait for the previous one, or majorities can be disjoint."},
    {"CurrentTermCommitBeforeChangeProp", kDanger,
     "A leader must commit an entry of its term before it changes the voters, or two changes can compete."},
    {"ConfigurationSafety", kDanger, "The majorities of consecutive configurations must overlap."},
    {"ConfigurationFromLogInv", kDanger, "A node must use the members that its log prescribes."},
    {"RemovedLeaderStepsDownProp", kDanger, "A leader must take no more entries once its own removal is committed."},
    {"OnlyVotersCampaignProp", kDanger, "A node that knows that it is no member must not campaign."},
    {"DeposedLeaderRead", kDanger,
     "A read needs a majority's confirmation, or a lease that outlasts no election; otherwise it can be stale."},
    {"Crash", kFatal, "The library must not end its process."},
    {"Hang", kFatal, "The adapter must end its response to each input with a state line, and flush its output."},
    {"Protocol", kFatal, "The adapter must follow the protocol; the verb `conform` checks it."},
    {"Determinism", kFatal,
     "Only shrinking and running a trace again need the same output for the same inputs. Look for a real clock, an "
     "unseeded generator, a thread, the order of a hash table, or state that survives `boot`."},
};

constexpr int kHazardsMax = 3;

}  // namespace

std::span<const PortableProperty> PortableProperties() { return kPortableProperties; }

const PortableProperty* PortablePropertyNamed(std::string_view name) {
  const auto* const found = std::ranges::find(kPortableProperties, name, &PortableProperty::name);
  return found == std::end(kPortableProperties) ? nullptr : found;
}

void Findings::Report(std::string_view property, NodeId node, const std::string& what, const std::string& output) {
  if (world_.failed() || waived_.contains(std::string(property))) return;
  const PortableProperty* const row = PortablePropertyNamed(property);
  if (!world_.checks.properties && row->severity != kFatal) return;
  if (std::ranges::find(dangers_, property, &Violation::property) != dangers_.end()) return;
  Violation violation{std::string(property),
                      world_.step,
                      world_.now,
                      node,
                      absl::StrCat("Node ", ToString(node), " ", what, "."),
                      output};
  if (row->severity == kDanger && world_.faults_on) {
    dangers_.push_back(std::move(violation));
  } else {
    world_.violation = std::move(violation);
  }
}

bool Findings::Provoke(Hazard hazard) {
  // A run without faults stays so. A quarter of the others are spared too, so that harm does not hide all dangers.
  const bool is_spared = world_.scenario.fault_ppm == FaultArray<uint32_t>() || world_.scenario.seed % 4 == 0;
  if (is_spared || !world_.faults_on || world_.failed() || hazards_ == kHazardsMax || world_.now < next_hazard_micros_)
    return false;
  ++hazards_;
  next_hazard_micros_ = world_.now + 8 * world_.scenario.election_timeout_micros;
  world_.hazard = hazard;
  return true;
}

void Findings::EndFaults() {
  if (!dangers_.empty() && !world_.failed()) world_.violation = dangers_.back();
}

void Findings::Finish(std::optional<Violation>& violation) const {
  if (!violation.has_value() && !dangers_.empty()) violation = dangers_.back();
  const PortableProperty* const row = violation ? PortablePropertyNamed(violation->property) : nullptr;
  if (row == nullptr) return;
  absl::StrAppend(&violation->evidence, "\n", row->meaning);
  if (row->severity == kDanger) absl::StrAppend(&violation->evidence, " No data was lost in this run.");
  for (const Violation& danger : dangers_) {
    if (danger.property == violation->property) continue;
    absl::StrAppend(&violation->evidence, "\n", row->severity == kDanger ? "Also" : "Before that", ", ",
                    danger.property, " failed at step ", danger.step, ": ", danger.evidence);
  }
}

}  // namespace lockstep::sim::adapter
