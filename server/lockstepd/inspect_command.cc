#include "server/lockstepd/inspect_command.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/shell_word.h"
#include "server/etcd/service/member_id.h"
#include "server/member/posix/posix_environment.h"
#include "server/member/recovery_plan.h"

namespace lockstep::server {
namespace {

constexpr const char* kInspectUsage = R"(usage: lockstepd inspect DIR...

Says whose each data directory is, how far it got, and whether its member would start. It then prints the commands that
bring the cluster back with the least loss. Give it the directories of all members, or copies of them. It changes no data.

Exit status: 0 all would start, as members of one cluster; 1 otherwise; 2 invalid arguments.
)";

// Prints a line. Names and paths may contain control characters, which must not reach the terminal.
void Say(const auto&... parts) {
  for (const char& c : absl::StrCat(parts...))
    std::cout << (absl::ascii_iscntrl(c) ? absl::CEscape({&c, 1}) : std::string(1, c));
  std::cout << "\n";
}

bool HasDatabase(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory + "/keys", error), end; !error && at != end;
       at.increment(error)) {
    if (ShowsDatabase(at->path().filename())) return true;
  }
  return false;
}

void Describe(const Inspection& found) {
  Say(found.directory);
  if (found.record.has_value()) {
    Say("  member ", found.record->name, " (", HexId(found.record->self), ") of cluster ",
        absl::Hex(found.record->cluster_id),
        found.members.learners.contains(found.record->self) ? ", without a vote" : "");
  }
  if (found.has_data)
    Say("  in term ", found.term, ", with entries up to ", found.last.index, " of term ", found.last.term);
  if (!found.refusal.ok()) return Say("  would not start: ", found.refusal.message());
  switch (found.stage) {
    case Inspection::Stage::kUnused:
      return Say("  has no data: a member would start here as a new one");
    case Inspection::Stage::kRestored:
      return Say("  holds a restore, and would start once all restored members run");
    case Inspection::Stage::kRunning:
      return Say("  is in use: stop its member to learn more");
    case Inspection::Stage::kStopped:
      return Say("  would start");
  }
}

std::string PeerUrlOf(const Inspection& member) {
  const auto address = member.record->addresses.find(member.record->self);
  return address == member.record->addresses.end() ? "PEER-URL" : FormatUrl({false, address->second});
}

void SayStart(const Inspection& member, const std::string& flags) {
  const std::string& name = member.record->name;
  Say("    lockstepd $FLAGS", name.empty() ? "" : " --name=" + ShellWord(name),
      " --data-dir=", ShellWord(member.directory), flags);
}

// Prints how `member` joins as a new member. `peer` runs by then, or is null if no such member is known.
void SayJoin(const Inspection& member, bool is_learner, const Inspection* peer) {
  std::error_code error;
  if (const std::string node = member.directory + "/member"; std::filesystem::exists(node, error)) {
    Say("    mv -T --backup=numbered ", ShellWord(node), " ", ShellWord(node + ".old"));
  }
  const auto entry = [](const Inspection& each) { return each.record->name + "=" + PeerUrlOf(each); };
  Say("    etcdctl member add ", ShellWord(member.record->name), " --peer-urls=", ShellWord(PeerUrlOf(member)),
      is_learner ? " --learner" : "");
  SayStart(member, " --initial-cluster-state=existing" +
                       (peer == nullptr || peer->record->name.empty()
                            ? ""
                            : " --initial-cluster=" + ShellWord(entry(*peer) + "," + entry(member))));
}

void SayStep(const RecoveryStep& step, const Inspection* peer) {
  switch (step.action) {
    case RecoveryStep::Action::kStart:
      return SayStart(*step.directory, "");
    case RecoveryStep::Action::kStartAndStop:
      return Say("  First start ", step.directory->directory,
                 " without --force-new-cluster, and stop it, because its last start had that flag.");
    case RecoveryStep::Action::kForce:
      return SayStart(*step.directory, " --force-new-cluster");
    case RecoveryStep::Action::kRemove:
      if (step.directory != nullptr) Say("  To replace the member of ", step.directory->directory, ":");
      return Say(step.directory == nullptr ? "  Only if its data is lost, and a majority runs: " : "    ",
                 "etcdctl member remove ", HexId(step.member));
    case RecoveryStep::Action::kJoin:
      return SayJoin(*step.directory, step.is_learner, peer);
    case RecoveryStep::Action::kPromote:
      return Say("    etcdctl member promote $(etcdctl member list | grep -F ",
                 ShellWord(", " + PeerUrlOf(*step.directory) + ","), " | cut -d, -f1)");
  }
}

void SayForcedStart(const RecoveryPlan& plan, const std::vector<Inspection>& all) {
  if (std::ranges::count(plan.usable, Inspection::Stage::kRunning, &Inspection::stage) != 0) {
    return Say("  Stop the members that run, and inspect all directories again.");
  }
  if (plan.newest == nullptr) {
    return Say("  Repair a directory as its error says, or restore a backup with 'lockstepd restore'.");
  }
  for (const Inspection& each : all) {
    if (!each.has_data && !each.refusal.ok())
      Say("  ", each.directory,
          " could not be read. If it may hold later writes, first repair it as its error says, and inspect again.");
  }
  Say("  Continue as a new cluster, without the writes that ", plan.newest->directory,
      " lacks. Keep all former members stopped.");
  Say("  Repeat a command that etcdctl reports as failed: a new member needs time to catch up.");
  for (const RecoveryStep& step : plan.forced) SayStep(step, plan.newest);
}

void SayPlan(const RecoveryPlan& plan, const std::vector<Inspection>& all) {
  Say("");
  Say("cluster ", absl::Hex(plan.cluster_id));
  if (plan.newest != nullptr) Say("  The newest directory that could be read is ", plan.newest->directory, ".");
  const auto is_blank = [](const Inspection& each) {
    return each.stage == Inspection::Stage::kUnused || (each.has_data && each.last.index == 0);
  };
  if (std::ranges::all_of(all, is_blank))
    Say("  Nothing is stored here. If no other founder has data, and they cannot bootstrap, empty all of their "
        "directories.");
  for (const Inspection* other : plan.diverged) {
    Say("  ", other->directory, " has a different history, and may hold other acknowledged writes: keep a copy of it. ",
        "To go on from that history instead, inspect only its directories.");
  }
  for (const NodeId member : plan.unseen) {
    Say("  No directory here is known to be that of member ", HexId(member), ".");
  }
  if (plan.has_majority_with_unseen) {
    Say(plan.has_majority ? "  A majority is usable, so the cluster can go on."
                          : "  If the other members are usable, start them, and the cluster can go on.");
    for (const RecoveryStep& step : plan.repair) SayStep(step, plan.usable.empty() ? nullptr : plan.usable.front());
  }
  if (plan.has_majority && !plan.unseen.empty()) {
    Say("  To replace a lost member, run 'etcdctl member add NAME --peer-urls=URL', and start it on an empty directory "
        "with --initial-cluster-state=existing.");
  }
  if (plan.has_majority) return;
  Say(plan.has_majority_with_unseen ? "  Only if the other members are lost for good:" : "  No majority is usable.");
  if (!plan.has_majority_with_unseen && !plan.unseen.empty())
    Say("  Inspect the other members' directories too, if they exist: they may be newer.");
  SayForcedStart(plan, all);
}

}  // namespace

int RunInspect(const std::vector<std::string>& arguments) {
  if (arguments.empty() || std::ranges::any_of(arguments, [](const auto& each) { return each.starts_with('-'); })) {
    const bool asks = arguments.size() == 1 && (arguments.front() == "--help" || arguments.front() == "-h");
    (asks ? std::cout : std::cerr) << kInspectUsage;
    return asks ? 0 : 2;
  }
  const LogLines log(LogLevel::kError, [](std::string_view line) { std::cerr << line; });
  runtime::EventLoop loop;
  std::vector<Inspection> inspections;
  for (const std::string& directory : arguments) {
    std::error_code error;
    const bool is_inner = std::filesystem::exists(directory + "/identity", error);
    if (is_inner || !std::filesystem::is_directory(directory, error)) {
      std::cerr << "lockstepd: '" << absl::Utf8SafeCEscape(directory)
                << "' is not a data directory: name a member's --data-dir\n";
      return 2;
    }
    PosixEnvironment env(loop, log);
    inspections.push_back(InspectDirectory(env, directory, HasDatabase(directory), log));
  }
  const std::vector<RecoveryPlan> plans = PlanRecovery(inspections);
  std::ranges::for_each(inspections, Describe);
  if (plans.size() > 1) {
    Say("");
    Say("These directories belong to ", plans.size(),
        " clusters, as after a restore or --force-new-cluster. Each may have writes that");
    Say("another lacks. Choose one, keep the others stopped, and inspect only its directories.");
    return 1;
  }
  if (!plans.empty()) {
    SayPlan(plans.front(), inspections);
    Say("");
    Say("$FLAGS are that member's usual flags. Write https in peer URLs if the peers use TLS. Repeat an etcdctl "
        "command that");
    Say("answers 'unhealthy cluster' after a few seconds. If a member has moved, write its new peer URL: a cluster "
        "waits for");
    Say("each voter that it has added, also one whose addition was under way. If it does not serve, inspect again.");
  }
  const auto starts = [](const Inspection& each) {
    return each.refusal.ok() && each.stage != Inspection::Stage::kUnused;
  };
  return std::ranges::all_of(inspections, starts) && std::cout.flush() ? 0 : 1;
}

}  // namespace lockstep::server
