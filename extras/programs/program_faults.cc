#include "extras/programs/program_faults.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace lockstep::sim::app {

ProgramFaults::ProgramFaults(member::Context& context, Kernel& kernel, std::deque<ProgramHost>& hosts,
                             const std::vector<std::string>& resources)
    : context_(context), world_(context.world), kernel_(kernel), hosts_(hosts), resources_(resources) {
  context.wires.held_until = std::bind_front(&ProgramFaults::HeldUntil, this);
}

void ProgramFaults::Start(size_t members) {
  if (!world_.faults_on) return;
  Strike(members);
  context_.tasks.RunAfter(world_.scenario.fault_interval_micros, [this, members] { Start(members); });
}

void ProgramFaults::Strike(size_t members) {
  const auto stream = world_.DrawAs(StreamKind::kNemesis, 1);
  for (const Fault fault : {Fault::kPartition, Fault::kPartial, Fault::kOneWay}) {
    if (world_.Strikes(fault))
      members > 1 && world_.choices.Below(2) != 0 ? LetMemberLag(fault, members) : CutAtRandom(fault);
  }
  MaybeStrandWatchers(members);
}

void ProgramFaults::CutAtRandom(Fault fault) {
  const Lane& first = hosts_[world_.choices.Below(hosts_.size())].lane();
  std::vector<std::string> others = resources_;
  for (const ProgramHost& host : hosts_) {
    if (&host.lane() != &first) others.push_back(host.lane().name);
  }
  if (others.empty()) return;
  world_.Inject(fault, FaultPhase::kOnce, {first.server, 0});
  const std::string second = context_.Pick(others);
  const int64_t end = world_.now + kernel_.DrawLongDelay();
  const bool is_outward = world_.choices.Below(2) == 0;
  if (fault != Fault::kOneWay || is_outward) Hold(first.name, second, end);
  if (fault != Fault::kOneWay || !is_outward) Hold(second, first.name, end);
}

// Clients still reach the member. One may restart meanwhile, and so meet an older state than it has seen.
void ProgramFaults::LetMemberLag(Fault fault, size_t members) {
  const Lane& lagging = hosts_[world_.choices.Below(members)].lane();
  const int64_t micros = kernel_.DrawLongDelay();
  world_.Inject(fault, FaultPhase::kOnce, {lagging.server, 0});
  for (size_t i = 0; i < members; ++i) {
    if (&hosts_[i].lane() == &lagging) continue;
    Hold(lagging.name, hosts_[i].lane().name, world_.now + micros);
    Hold(hosts_[i].lane().name, lagging.name, world_.now + micros);
  }
  for (size_t i = members; i < hosts_.size() && context_.has_fault(Fault::kCrash); ++i) {
    context_.tasks.RunAfter(micros / 2, [this, &client = hosts_[i]] {
      if (!world_.faults_on || !client.can_be_stopped() || !world_.Strikes(Fault::kCrash, 750'000)) return;
      world_.Inject(Fault::kCrash, FaultPhase::kOnce, {client.number(), 0});
      client.Crash();
    });
  }
}

// A watch falls behind a compaction only if its client alone is away for long, while the others write.
void ProgramFaults::MaybeStrandWatchers(size_t members) {
  constexpr int64_t kStrandedMicros = 9'000'000;  // By then, a client has given up a silent connection.
  const auto stream = world_.DrawAs(StreamKind::kNemesis, 3);
  for (size_t i = members; i < hosts_.size() && members > 0; ++i) {
    const Lane& client = hosts_[i].lane();
    if (!hosts_[i].actor().moments.contains("Watch") || IsCut(client, hosts_[0].lane())) continue;
    if (!context_.has_fault(Fault::kPartition) || !world_.Strikes(Fault::kPartition, 200'000)) continue;
    world_.Inject(Fault::kPartition, FaultPhase::kOnce, {client.server, 0});
    const int64_t end = kernel_.ExtendFaults(kStrandedMicros);
    for (size_t member = 0; member < members; ++member) {
      Hold(client.name, hosts_[member].lane().name, end);
      Hold(hosts_[member].lane().name, client.name, end);
    }
  }
}

void ProgramFaults::CorrectClocks() {
  for (ProgramHost& host : hosts_) {
    if (const int64_t offset = host.actor().wall_offset_millis; offset != 0) kernel_.JumpClock(host.actor(), -offset);
  }
}

size_t ProgramFaults::DrawFirstMember(size_t members) {
  const size_t drawn = world_.choices.Below(2 * members);
  for (size_t i = 0; i < members && drawn >= members; ++i) {
    const auto is_unheard = [&](const ProgramHost& other) {
      return &other == &hosts_[i] || IsCut(other.lane(), hosts_[i].lane());
    };
    if (std::all_of(hosts_.begin(), hosts_.begin() + static_cast<ptrdiff_t>(members), is_unheard)) return i;
  }
  return drawn % members;
}

int64_t ProgramFaults::HeldUntil(const std::string& from, const std::string& to) const {
  const auto found = held_.empty() ? held_.end() : held_.find({from, to});
  return found == held_.end() ? 0 : found->second;
}

void ProgramFaults::Hold(std::string_view from, std::string_view to, int64_t until_micros) {
  int64_t& end = held_[{std::string(from), std::string(to)}];
  end = std::max(end, until_micros);
  have_holds_changed_ = true;
  context_.tasks.RunAfter(until_micros - world_.now, [this] {
    std::erase_if(held_, [this](const auto& link) { return link.second <= world_.now; });
    have_holds_changed_ = true;
  });
}

bool ProgramFaults::IsCut(const Lane& from, const Lane& to) const {
  return shown_links_.contains(from.server, to.server) || HeldUntil(from.name, to.name) > world_.now;
}

std::string ProgramFaults::DescribeCuts(const Lane& own) const {
  constexpr std::array kPhrases = {"cannot reach ", "cannot send to ", "cannot hear ", "is on one side with "};
  std::array<std::vector<std::string>, kPhrases.size()> names;
  const auto sort_in = [&](const Lane& other) {
    names[(IsCut(own, other) ? 0 : 2) + (IsCut(other, own) ? 0 : 1)].push_back(other.name);
  };
  for (const std::string& resource : resources_) sort_in({resource});
  names.back().clear();
  for (const ProgramHost& host : hosts_) {
    if (&host.lane() != &own && !host.has_finished()) sort_in(host.lane());
  }
  std::vector<std::string> clauses;
  for (size_t i = 0; i < kPhrases.size(); ++i) {
    if (!names[i].empty() && (i + 1 < kPhrases.size() || !clauses.empty()))
      clauses.push_back(kPhrases[i] + absl::StrJoin(names[i], ", "));
  }
  return absl::StrJoin(clauses, "; ");
}

void ProgramFaults::ShowCuts() {
  if (!have_holds_changed_ && shown_links_ == context_.wires.cut() && shown_starts_ == context_.processes_started)
    return;
  have_holds_changed_ = false;
  shown_links_ = context_.wires.cut();
  shown_starts_ = context_.processes_started;
  for (ProgramHost& host : hosts_) host.ShowCut(DescribeCuts(host.lane()));
}

// ---- The script.

ProgramHost* ProgramFaults::Find(std::string_view process) {
  const auto found = std::ranges::find(hosts_, process, [](const ProgramHost& host) { return host.lane().name; });
  if (found != hosts_.end()) return &*found;
  kernel_.ReportMisuse(hosts_.empty()
                           ? "injects a fault before the run has started; use Deployment::At"
                           : "injects a fault into '" + Readable(process, 100) + "', but this run has no such process");
  return nullptr;
}

void ProgramFaults::Strike(Fault fault, std::string_view process, const std::function<void(ProgramHost&)>& inject) {
  ProgramHost* const host = Find(process);
  if (host == nullptr || host->process() == nullptr) return;
  world_.Inject(fault, FaultPhase::kOnce, {host->number(), 0});
  inject(*host);
  kernel_.Yield();
}

int64_t ProgramFaults::EndOf(Duration duration) {
  constexpr std::chrono::hours kDurationMax(1);
  if (duration < Duration() || duration > kDurationMax)
    kernel_.ReportMisuse("injects a fault whose duration is not from 0 to one hour");
  return kernel_.ExtendFaults(std::clamp<Duration>(duration, {}, kDurationMax).count() * 1000);
}

void ProgramFaults::KeepDown(std::string_view process, Duration duration) {
  if (ProgramHost* const host = Find(process)) host->KeepDownUntil(duration == kForever ? INT64_MAX : EndOf(duration));
}

void ProgramFaults::Crash(std::string_view process) {
  ProgramHost* const host = Find(process);
  if (host != nullptr && host->process() == nullptr) return host->CutPower();
  Strike(Fault::kCrash, process, &ProgramHost::CutPower);
}

void ProgramFaults::Kill(std::string_view process) {
  Strike(Fault::kCrash, process, [this](ProgramHost& host) {
    kernel_.lanes().ShowFault(host.lane(), "the process is killed");
    host.process()->ExitAtOnce();
  });
}

void ProgramFaults::Stop(std::string_view process) { Strike(Fault::kShutdown, process, &ProgramHost::Shutdown); }

void ProgramFaults::Pause(std::string_view process, Duration duration) {
  Strike(Fault::kPause, process, [&](ProgramHost& host) { host.process()->tasks().PauseUntil(EndOf(duration)); });
}

void ProgramFaults::StallDisk(std::string_view process, Duration duration) {
  Strike(Fault::kDiskStall, process, [&](ProgramHost& host) { host.process()->StallDiskUntil(EndOf(duration)); });
}

void ProgramFaults::FillDisk(std::string_view process, Duration duration) {
  Strike(Fault::kDiskFull, process, [&](ProgramHost& host) { host.actor().full_until_micros = EndOf(duration); });
}

void ProgramFaults::Cut(std::string_view from, std::string_view to, Duration duration) {
  for (const std::string_view name : {from, to}) {
    if (!std::ranges::contains(resources_, name) && Find(name) == nullptr) return;
  }
  world_.Inject(Fault::kOneWay, FaultPhase::kOnce, kNoNode);
  Hold(from, to, EndOf(duration));
}

void ProgramFaults::Isolate(std::string_view process, Duration duration) {
  const ProgramHost* const host = Find(process);
  if (host == nullptr) return;
  world_.Inject(Fault::kPartition, FaultPhase::kOnce, {host->number(), 0});
  for (const ProgramHost& other : hosts_) {
    if (&other == host) continue;
    Hold(process, other.lane().name, EndOf(duration));
    Hold(other.lane().name, process, EndOf(duration));
  }
}

void ProgramFaults::JumpClock(std::string_view process, Duration by) {
  if (ProgramHost* const host = Find(process)) kernel_.JumpClock(host->actor(), by.count());
}

}  // namespace lockstep::sim::app
