#include "extras/adapters/adapter_cluster.h"

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "extras/adapters/adapter_node.h"
#include "sim/simulation.h"

namespace lockstep::sim::adapter {
namespace {

using spec::Property;

constexpr uint64_t kVariants = 1 << 16;

class AdapterCluster final : public Cluster, public Wires, public spec::DurableFacts {
 public:
  AdapterCluster(World& world, Adapter& adapter, const RunSettings& settings)
      : world_(world),
        configures_on_apply_(adapter.greeting().Has(Feature::kOnApply)),
        network_(world, /*keeps_order=*/!adapter.greeting().Has(Feature::kReorder)),
        checks_(*this, configures_on_apply_, adapter.greeting().Has(Feature::kHalfCommits)),
        findings_(world, adapter.options().waived),
        applied_(world, findings_),
        processes_(adapter, settings.new_processes),
        around_{world,
                adapter,
                network_,
                checks_,
                findings_,
                applied_,
                processes_,
                settings,
                world.choices.Below(kVariants),
                [this] { ReportViolations(); }} {
    world.monitor.Mute();
    world.reported_configuration_index = 0;
    world.counters.service.resize(kAdapterGoalNames.size());
    for (uint32_t n = 1; n <= world.scenario.servers; ++n) servers_.Add(std::make_unique<AdapterNode>(around_, n));
  }

  Servers& servers() override { return servers_; }
  Wires& wires() override { return *this; }
  // The healthy servers are a majority only of the configurations that records show, so a hidden one must not survive.
  void EndFaults() override {
    findings_.EndFaults();
    for (uint32_t n = 1; n <= servers_.size() && !world_.failed(); ++n) {
      if (NodeAt(n).may_hide_change()) NodeAt(n).Crash();
    }
  }
  // A snapshot is hardest to install over a log that conflicts with it, so a leader takes one while there is such a
  // log.
  void MoreFaults() override {
    if (world_.scenario.fault_ppm[Fault::kSnapshot] == 0) return;
    for (Server& leader : servers_) {
      const State& state = leader.state();
      const auto conflicts = [&state](const Server& other) {
        const LogPosition last{other.log().last_index(), other.log().last_term()};
        return last.index > state.log.base_index() && last.term < state.current_term && !state.log.Matches(last);
      };
      if (!leader.leads() || state.applied_index <= state.snapshot.last_included.index) continue;
      if (std::none_of(servers_.begin(), servers_.end(), conflicts) || world_.choices.Below(2) == 0) continue;
      world_.Inject(Fault::kSnapshot, FaultPhase::kOnce, leader.id());
      leader.TakeSnapshot(state.applied_index);
    }
  }
  const Findings& findings() const { return findings_; }
  // Returns a line for each node, from which a reader can tell why the cluster makes no progress.
  std::string DescribeNodes() const {
    std::string text = "The nodes at the end:\n";
    for (const Server& node : servers_) {
      const State& state = node.state();
      const char* const condition = !node.up() ? " (down)" : node.paused() ? " (paused)" : "";
      absl::StrAppend(&text, "  node ", ToString(node.id()), condition, ": ", ToString(state.role), " in term ",
                      state.current_term, ", log to ", ToString(state.last_log()), ", commit index ",
                      state.commit_index, ", members ", ToString(state.configuration()), " from index ",
                      state.log.configuration().index, "\n");
    }
    return text;
  }

  // Reports name only the links between servers that exist.
  void Cut(LinkSet links, uint32_t hold_ppm, int64_t whole_at) override {
    network_.Cut(links - LinkSet::Both(~FirstServers(world_.scenario.servers), ~ServerSet{0}), hold_ppm, whole_at);
  }
  LinkSet cut() const override { return network_.cut(); }
  void ReleaseLateCopies(uint32_t leader, int64_t within_micros) override {
    network_.ReleaseLateCopies(leader, within_micros);
  }

  bool HasVote(NodeId voter, Term term, NodeId candidate) const override {
    const DurableState& disk = NodeAt(voter.number).durable();
    return disk.term > term || (disk.term == term && disk.voted_for == candidate);
  }
  bool HasEntry(NodeId node, LogPosition entry) const override {
    const Log& log = NodeAt(node.number).durable_log();
    return entry.index < log.base_index() || log.Matches(entry);
  }

 private:
  AdapterNode& NodeAt(uint32_t number) const { return static_cast<AdapterNode&>(servers_[number - 1]); }

  void ReportViolations() {
    // A node that configures on apply may use any configuration until it hears of the next one's commit.
    if (!configures_on_apply_) world_.reported_configuration_index = checks_.committed_configuration_index();
    for (const spec::Violation& violation : checks_.TakeViolations()) {
      const State& state = NodeAt(violation.node.number).state();
      std::string what = violation.evidence;
      if (violation.property == Property::kLeaderCompleteness || violation.property == Property::kStateMachineSafety) {
        const std::optional<AppliedCommands::LostWrite> lost = applied_.FindLostWrite(state.log);
        if (lost.has_value()) what += ". " + lost->sentence;
        if (lost.has_value() && lost->is_acknowledged) findings_.Report("AckedNeverLost", violation.node, what);
      }
      findings_.Report(Name(violation.property), violation.node, what);
      const std::optional<Hazard> hazard = HazardOf(violation.property, state);
      if (!hazard.has_value() || !findings_.Provoke(*hazard)) continue;
      if (world_.observer != nullptr) {
        world_.observer->OnLog(world_.now, violation.node,
                               absl::StrCat("DANGER: ", Name(violation.property), " fails, because the node ", what,
                                            ". The next faults try to turn that into harm."));
      }
      for (uint32_t n = 1; n <= servers_.size(); ++n) {
        if (Has(hazard->restarted, n) && NodeAt(n).up()) NodeAt(n).LosePowerAtNextCrash();
      }
    }
  }

  // Returns the faults that may turn the violation of `property` at the node with `state` into harm.
  std::optional<Hazard> HazardOf(Property property, const State& state) const {
    const ServerSet self = Only(state.id.number);
    const LogPosition committed{state.commit_index, state.log.TermAt(state.commit_index).value_or(0)};
    // The simulator waits for a premature commit of a command, whose loss a client would notice.
    const bool is_of_command = committed.index > state.log.base_index() && committed.index <= state.log.last_index() &&
                               state.log.At(committed.index).kind == EntryKind::kCommand;
    if (property == Property::kQuorumLogInv && !is_of_command) return std::nullopt;
    Hazard hazard{.isolated = self};
    for (const Server& other : servers_) {
      const NodeId id = other.id();
      if (property == Property::kElectedByQuorumProp && id != state.id) {
        // The voters forget their votes, and elect another leader in the same term.
        if (!HasVote(id, state.current_term, state.id)) hazard.restarted |= Only(id.number);
      } else if (property == Property::kQuorumLogInv) {
        // The nodes that lack the entry on their disks elect one of themselves.
        (HasEntry(id, committed) ? hazard.isolated : hazard.restarted) |= Only(id.number);
      } else if (property == Property::kCommitOnlyCurrentTermProp) {
        // A node whose log ends in a later term wins an election, although it lacks the entry. [Raft Figure 8]
        if (!HasEntry(id, committed) && other.log().last_term() > committed.term) hazard.favourite = id.number;
      }
    }
    const bool is_promising = hazard.restarted != 0 || hazard.favourite != 0;
    if (is_promising) return hazard;
    if (property == Property::kElectedByQuorumProp || property == Property::kCommitOnlyCurrentTermProp) return {};
    // Most other mistakes do harm when the next leader relies on the node that has made them.
    for (const Server& server : servers_) {
      if (server.leads()) return Hazard{.isolated = Only(server.id().number)};
    }
    return std::nullopt;
  }

  World& world_;
  const bool configures_on_apply_;
  Network network_;
  spec::PortableChecks checks_;
  Findings findings_;
  AppliedCommands applied_;
  NodeProcesses processes_;
  NodeSurroundings around_;
  Servers servers_;
};

}  // namespace

RunResult RunOnAdapter(Adapter& adapter, Scenario scenario, Choices& choices, const RunSettings& settings) {
  for (const FaultRow& row : FaultTable()) {
    if (!row.known(Stack::kAdapter) || !adapter.greeting().Allows(row.fault)) scenario.fault_ppm[row.fault] = 0;
  }
  if (scenario.fault_ppm[Fault::kMembership] == 0) scenario.founders = scenario.servers;
  scenario.founding_learners = 0;
  Checks checks = settings.checks;
  checks.history = checks.history && !adapter.options().waived.contains("Linearizability");
  checks.liveness = checks.liveness && !adapter.options().waived.contains("Liveness");
  const SharedCpu cpu;
  World world(scenario, choices, settings.observer, checks);
  AdapterCluster cluster(world, adapter, settings);
  RunResult result = Simulation(world, cluster).Run();
  cluster.findings().Finish(result.violation);
  if (result.violation.has_value() && result.violation->property == "Liveness")
    result.violation->output = cluster.DescribeNodes();
  return result;
}

}  // namespace lockstep::sim::adapter
