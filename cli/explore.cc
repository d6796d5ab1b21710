// The verb `explore`: every schedule of the core within bounds.
#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "CLI/CLI.hpp"
#include "cli/arguments.h"
#include "cli/cpus.h"
#include "cli/safe_output.h"
#include "cli/terminal.h"
#include "cli/verbs.h"
#include "sim/explore/search.h"
#include "spec/refinement/refinement.h"

namespace lockstep::cli {
namespace {

namespace explore = sim::explore;

std::atomic<bool> interrupted{false};

// One line that changes on a terminal; elsewhere a line every ten seconds.
void Report(const explore::SearchProgress& progress) {
  static double next = 0;
  const bool terminal = IsTerminal(stderr);
  if (!terminal && progress.seconds < next) return;
  next = progress.seconds + 10;
  std::fprintf(
      stderr, "%s%.0f s  %s states  %s transitions (%s/s)  depth %u  %s waiting  %.2f GB   %s",
      terminal ? Control("\r") : "",
      progress.seconds, WithThousands(progress.states).c_str(), WithThousands(progress.transitions).c_str(),
      Short(static_cast<double>(progress.transitions) / progress.seconds).c_str(), progress.depth,
      WithThousands(progress.waiting).c_str(), static_cast<double>(progress.memory_bytes) / 1e9, terminal ? "" : "\n");
}

// "remove:3" "voter:4" "learner:4" "leave", joined by "+".
bool ParseTarget(const std::string& text, ConfigurationChange& change) {
  size_t begin = 0;
  change.transition = Transition::kAuto;
  while (begin <= text.size()) {
    const size_t end = std::min(text.find('+', begin), text.size());
    const std::string part = text.substr(begin, end - begin);
    begin = end + 1;
    if (part == "leave") continue;
    if (part == "joint") {
      change.transition = Transition::kJointImplicit;
      continue;
    }
    const size_t colon = part.find(':');
    if (colon == std::string::npos || colon + 2 != part.size()) return false;
    const char digit = part[colon + 1];
    if (digit < '1' || digit > '5') return false;
    MemberChange member;
    member.node.number = static_cast<uint32_t>(digit - '0');
    const std::string kind = part.substr(0, colon);
    if (kind == "voter") {
      member.kind = ChangeKind::kAddVoter;
    } else if (kind == "learner") {
      member.kind = ChangeKind::kAddLearner;
    } else if (kind == "remove") {
      member.kind = ChangeKind::kRemove;
    } else {
      return false;
    }
    change.members.push_back(member);
  }
  return true;
}

// Every step of the core must be a step of the specification.
std::optional<explore::Broken> Refines(const State& before, const Input& input, const EffectSink& effects,
                                       const State& after) {
  const std::optional<spec::Mismatch> mismatch = spec::CheckStep(before, input, effects, after);
  if (!mismatch.has_value()) return std::nullopt;
  return explore::Broken{"Refinement", spec::ToString(*mismatch)};
}

int Print(const explore::SearchResult& result) {
  const explore::SearchProgress& progress = result.progress;
  std::printf(
      "%s distinct states, %s transitions, %.1f s, %s transitions/s\n", WithThousands(progress.states).c_str(),
      WithThousands(progress.transitions).c_str(), progress.seconds,
      WithThousands(static_cast<uint64_t>(static_cast<double>(progress.transitions) / progress.seconds)).c_str());
  if (result.complete) {
    std::printf("%s distinct states with the nodes' names told apart\n", WithThousands(progress.named).c_str());
  }
  std::printf("%zu distinct processes, %zu messages, %zu steps of the core (each taken once)\n", result.processes,
              result.messages, result.outcomes);
  if (!result.states_at.empty()) std::printf("depth %zu\n", result.states_at.size() - 1);
  std::printf("%.2f GB of memory\n", static_cast<double>(progress.memory_bytes) / 1e9);
  if (result.broken.has_value()) {
    std::printf("\nBROKEN %s: %s\nafter %zu events:\n", result.broken->property.c_str(),
                result.broken->evidence.c_str(), result.schedule.size());
    for (size_t i = 0; i < result.schedule.size(); ++i) std::printf("%4zu  %s\n", i + 1, result.schedule[i].c_str());
    return 1;
  }
  if (!result.complete) {
    std::printf("\nINCOMPLETE: %s; no property broken so far\n", result.why_incomplete.c_str());
    return 3;
  }
  std::printf("\nCOMPLETE: every schedule within the bounds was tried; no property broken\n");
  return 0;
}

}  // namespace

int RunExplore(int argc, char** argv) {
  const auto is_model = [](std::string_view argument) { return argument == "--model"; };
  if (std::any_of(argv + 1, argv + argc, is_model)) return RunExploreModel(argc, argv);
  explore::Bounds bounds;
  explore::SearchOptions options;
  options.jobs = CpusAllowed();
  std::string order = "breadth";
  double memory_gb = 4;
  std::vector<std::string> targets;
  std::vector<uint32_t> candidates;
  CLI::App app("Explores all schedules of the Raft core within bounds, and checks every property at every step.",
               "lockstep explore");
  std::string config;
  std::string about = "use preset bounds for which the search is known to finish; other options override them:";
  for (const explore::NamedBounds& named : explore::NamedConfigurations()) {
    about += std::string("\n") + named.name + ": " + named.about;
    for (int i = 1; i < argc; ++i) {
      if (argv[i] == std::string("--config=") + named.name) bounds = named.bounds;
    }
  }
  app.add_option("--config", config, about)->check([](const std::string& name) -> std::string {
    for (const explore::NamedBounds& named : explore::NamedConfigurations()) {
      if (name == named.name) return "";
    }
    return "there is no configuration '" + name + "' (--help lists them; write --config=NAME)";
  });
  app.add_option("--nodes", bounds.nodes, "number of nodes, 1 to 5")->capture_default_str();
  app.add_option("--voters", bounds.voters, "number of initial voters; 0: all nodes")->capture_default_str();
  app.add_option("--terms", bounds.terms, "highest term in which a node may start an election")->capture_default_str();
  app.add_option("--elections", bounds.elections, "total number of election timeouts; 0: limited only by --terms");
  app.add_option("--entries", bounds.entries, "number of proposed commands")->capture_default_str();
  app.add_option("--crashes", bounds.crashes, "number of crashes; each may lose any suffix of the unfinished writes");
  app.add_option("--write-failures", bounds.write_failures, "number of failed writes");
  app.add_option("--duplicates", bounds.duplicates, "number of messages that are delivered twice");
  app.add_option("--in-flight", bounds.in_flight,
                 "maximum number of messages in flight; 0: no limit");
  app.add_option("--unreachables", bounds.unreachables, "number of times that the transport reports a peer as unreachable");
  app.add_option("--cancels", bounds.cancels, "number of cancelled client requests");
  app.add_option("--snapshot-chunks", bounds.snapshot_chunks, "number of chunks in which a snapshot is sent")
      ->capture_default_str();
  app.add_option("--lease", bounds.lease, "duration of the leader's lease in clock ticks, which enables lease reads; 0: no leases");
  app.add_option("--ticks", bounds.ticks, "number of clock ticks");
  app.add_option("--heartbeats", bounds.heartbeats, "number of heartbeat timeouts");
  app.add_option("--quorum-checks", bounds.quorum_checks, "number of quorum checks");
  app.add_option("--reads", bounds.reads, "number of linearizable reads");
  app.add_option("--transfers", bounds.transfers, "number of leadership transfers");
  app.add_option("--snapshots", bounds.snapshots, "number of snapshots");
  app.add_option("--changes", bounds.changes, "number of membership changes; each is one of the --target options");
  app.add_option("--target", targets, "a membership change: voter:N, learner:N or remove:N, combined with +; the prefix joint+ forces joint "
                 "consensus, and leave ends it");
  app.add_flag("--reorder-completions", bounds.reorder_completions, "let writes complete in any order");
  app.add_option("--leader", bounds.leader, "begin with this node leading term 1; 0: begin when all nodes have started");
  app.add_flag("!--cluster-only", bounds.step_checks, "check only the cluster-wide properties, not the per-step ones");
  app.add_option("--candidates", candidates, "only these nodes may campaign, separated by commas (default: all)")->delimiter(',');
  app.add_flag("!--keep-dead", bounds.drop_dead, "keep in-flight messages that can no longer have an effect");
  app.add_flag("!--slow-apply", bounds.prompt_apply, "let the state machine apply entries at any later time, not at once");
  app.add_flag("!--no-pre-vote", bounds.pre_vote, "run without PreVote");
  app.add_flag("!--no-check-quorum", bounds.check_quorum, "run without CheckQuorum");
  app.add_flag("!--no-symmetry", bounds.symmetry, "count states separately that differ only by a permutation of the nodes");
  app.add_option("--order", order, "breadth (shortest counterexamples) or depth")
      ->check(CLI::IsMember({"breadth", "depth"}))
      ->capture_default_str();
  app.add_option("--jobs", options.jobs, "number of threads")->check(CLI::Range(1, 64))->capture_default_str();
  app.add_option("--checkpoint", options.checkpoint, "with --order=breadth: save the search in this file, and resume from it");
  app.add_option("--memory", memory_gb, "GB of memory that the search may use; three quarters of it are for the table of visited states")
      ->check(CLI::Range(0.1, 1000.0))
      ->capture_default_str();
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  for (const uint32_t node : candidates) {
    if (node >= 1 && node <= explore::kNodesMax) bounds.candidates |= 1u << (node - 1);
  }
  for (const std::string& target : targets) {
    ConfigurationChange change;
    if (!ParseTarget(target, change)) {
      std::fprintf(stderr, "explore: --target=%s: expected voter:N, learner:N, remove:N joined by +, or leave\n",
                   target.c_str());
      return 2;
    }
    bounds.targets.push_back(change);
  }
  options.order = order == "depth" ? explore::Order::kDepthFirst : explore::Order::kBreadthFirst;
  options.memory_bytes_max = static_cast<uint64_t>(memory_gb * 1e9);
  options.states_max = options.memory_bytes_max / 4 * 3 / 8 / 100 * 85;
  options.report = Report;
  options.stop = &interrupted;
  std::signal(SIGINT, [](int) { interrupted.store(true); });
  std::signal(SIGTERM, [](int) { interrupted.store(true); });
  const absl::StatusOr<explore::SearchResult> result = explore::Search(bounds, Refines, options);
  std::fprintf(stderr, "\n");
  if (!result.ok()) {
    std::fprintf(stderr, "explore: %s\n", std::string(result.status().message()).c_str());
    return 2;
  }
  return Print(*result);
}

}  // namespace lockstep::cli
