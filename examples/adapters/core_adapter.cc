// This program is the adapter (docs/adapters.md) of Lockstep's own Raft core. With --leases, reads use leader leases.
//
// The core never sees a command, but it replicates each command's size. The adapter passes the command's number as that
// size, so it needs no store for commands.
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <optional>
#include <random>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "examples/adapters/core_codec.h"
#include "lockstep/core.h"

namespace core_adapter {
namespace {

namespace effect = lockstep::effect;
namespace input = lockstep::input;
using lockstep::Configuration;
using lockstep::EntryKind;
using lockstep::Index;
using lockstep::NodeId;

constexpr int64_t kElectionMillis = 1000;
constexpr int64_t kNever = int64_t{1} << 39;
constexpr uint64_t kSnapshotBytes = 1000;
// The ids of an operator's requests begin here, above those of the simulator.
constexpr lockstep::RequestId kFirstOwnRequest = uint64_t{1} << 60;

[[noreturn]] void Die(const std::string& reason) {
  std::cerr << reason << "\n";
  std::_Exit(1);
}

template <typename T = uint64_t>
T Next(std::istream& words) {
  T word{};
  if (!(words >> word)) Die("the input lacks a word");
  return word;
}

NodeId NextNode(std::istream& words) { return {Next<uint32_t>(words), 0}; }

std::string MembersWord(const Configuration& members) {
  const auto join = [](const lockstep::NodeSet& set) {
    return absl::StrJoin(set, ",", [](std::string* text, NodeId id) { *text += std::to_string(id.number); });
  };
  return join(members.voters) + "/" + join(members.learners) + "/" + join(members.outgoing_voters);
}

lockstep::Options OptionsOf(uint64_t variant, bool leases) {
  const auto pick = [&variant](std::initializer_list<uint32_t> values) {
    return values.begin()[std::exchange(variant, variant / values.size()) % values.size()];
  };
  return {.pre_vote = pick({1, 1, 0}) != 0,
          .check_quorum = pick({1, 1, 0}) != 0 || leases,
          .append_entries_max = pick({1024, 1, 3}),
          .inflight_messages_max = pick({256, 1, 4}),
          .apply_entries_max = pick({4096, 2}),
          .snapshot_interval_entries = pick({0, 3, 10, 40}),
          .snapshot_trailing_entries = pick({0, 0, 5}),
          .snapshot_chunk_bytes = pick({1 << 20, 400}),
          .lease_micros = leases ? 850'000 : 0,
          .defers_to_rivals = true};
}

void LoadRecord(std::istringstream record, lockstep::DurableState& disk) {
  const auto kind = Next<std::string>(record);
  const uint64_t number = Next(record);
  if (kind == "term") {
    disk.term = number;
    disk.voted_for = NextNode(record);
    return;
  }
  const lockstep::Term term = Next(record);
  const auto content = Next<std::string>(record);
  if (kind == "snapshot") {
    disk.snapshot = Codec::Decode<lockstep::Snapshot>(Next<std::string>(record));
    disk.log = lockstep::Log(disk.snapshot.last_included, disk.snapshot.configuration);
  } else if (number <= disk.log.base_index()) {
    return;  // The snapshot covers the entry.
  } else if (content == "members") {
    Next<std::string>(record);
    disk.log.Append({term, 0, EntryKind::kConfiguration}, Codec::Decode<Configuration>(Next<std::string>(record)));
  } else if (content == "command") {
    disk.log.Append({term, Next<uint32_t>(record), EntryKind::kCommand});
  } else {
    disk.log.Append({term, 0, EntryKind::kNoOp});
  }
}

// A CoreHost runs the core from one boot to the next.
class CoreHost {
 public:
  CoreHost(int64_t now, NodeId id, uint64_t seed, std::istream& words, bool leases) : now_(now), random_(seed) {
    const lockstep::Options options = OptionsOf(Next(words), leases);
    for (const absl::string_view number : absl::StrSplit(Next<std::string>(words), ',')) {
      founders_.voters.insert({static_cast<uint32_t>(std::stoul(std::string(number))), 0});
    }
    lockstep::DurableState disk = founders_.IsVoter(id) ? lockstep::Founding(founders_) : lockstep::DurableState();
    std::string record;
    for (uint64_t left = Next(words); left > 0 && std::getline(std::cin, record); --left) {
      LoadRecord(std::istringstream(record), disk);
    }
    absl::StatusOr<lockstep::State> state = lockstep::Start(id, options, random_(), disk, effects_);
    if (!state.ok()) Die(state.status().ToString());
    state_ = *std::move(state);
    if (disk.snapshot.last_included.index != 0) Restore(disk.snapshot.last_included.index);
    CarryOut();
  }

  void Take(const std::string& word, int64_t now, std::istream& words) {
    now_ = now;
    const bool leases = state_.options.lease_micros != 0;
    if (word == "tick") return Tick();
    if (word == "synced") return Synced();
    if (word == "failed") return Failed();
    if (word == "change") return Change(words);
    if (word == "snapshot") return TakeSnapshotNow();
    if (word == "read")
      return Step(input::Read{Next(words), leases ? input::ReadMode::kLease : input::ReadMode::kReadIndex});
    if (word == "propose") return Step(input::Propose{{{Next(words), Next<uint32_t>(words)}}});
    if (word == "transfer") return Step(input::TransferLeadership{next_request_++, NextNode(words)});
    if (word == "unreachable") return Step(input::PeerUnreachable{NextNode(words)});
    if (word != "receive") Die("unknown input " + word);
    NextNode(words);
    Step(input::Receive{Codec::Decode<lockstep::Message>(Next<std::string>(words))});
  }

  void EndResponse() {
    while (!immediate_.empty()) {
      lockstep::Event event = std::move(immediate_.front());
      immediate_.pop_front();
      Step(std::move(event));
    }
    const Configuration& members = state_.configuration().voters.empty() ? founders_ : state_.configuration();
    if (members != reported_members_) {
      reported_members_ = members;
      std::cout << "members " << MembersWord(reported_members_) << "\n";
    }
    static constexpr const char* kRoles[] = {"follower", "pre-candidate", "candidate", "leader"};
    std::cout << "state " << state_.current_term << " " << kRoles[static_cast<size_t>(state_.role)] << " "
              << state_.commit_index << " " << std::min(apply_at_, std::ranges::min(timers_)) << "\n";
  }

 private:
  struct OpenSync {
    lockstep::WriteId write = 0;  // This is 0 for a snapshot.
    lockstep::Snapshot snapshot;
    bool installs = false;
    std::vector<lockstep::Message> waiting;
  };

  void Step(lockstep::Event event) {
    effects_.clear();
    lockstep::Step(state_, {std::move(event), {now_ * 1000, 1000}}, effects_);
    CarryOut();
  }
  void CarryOut() {
    for (const lockstep::Effect& effect : effects_) std::visit([this](const auto& kind) { Do(kind); }, effect);
  }

  void Tick() {
    const std::array<lockstep::Event, 3> events = {input::ElectionTimeout{}, input::HeartbeatTimeout{},
                                                   input::QuorumCheckTimeout{}};
    if (apply_at_ <= now_) ApplyNow();
    for (size_t timer = 0; timer < timers_.size(); ++timer) {
      if (timers_[timer] > now_) continue;
      timers_[timer] = kNever;
      Step(events[timer]);
    }
  }
  void ApplyNow() {
    apply_at_ = kNever;
    for (const effect::Apply& apply : std::exchange(applies_, {})) {
      for (Index index = std::max(apply.first, restored_ + 1); index <= apply.last; ++index) {
        if (index <= state_.log.base_index() || index > state_.log.last_index()) Die("the entry to apply is missing");
        const lockstep::EntryMeta& entry = state_.log.At(index);
        if (entry.kind == EntryKind::kCommand) std::cout << "apply " << index << " " << entry.bytes << "\n";
      }
      Step(input::Applied{apply.last});
    }
  }
  void Synced() {
    const OpenSync sync = std::move(syncs_.front());
    syncs_.pop_front();
    for (const lockstep::Message& message : sync.waiting) Send(message);
    if (sync.write != 0) return Step(input::WriteDone{sync.write});
    if (sync.installs) {
      WriteSnapshot("put", sync.snapshot);
      std::cout << "put truncate 1\n";
      Restore(sync.snapshot.last_included.index);
    }
    EndSnapshot(sync, /*ok=*/true);
  }
  void Failed() {
    for (const OpenSync& sync : std::exchange(syncs_, {})) {
      if (sync.write == 0) EndSnapshot(sync, /*ok=*/false);
      if (sync.write != 0) Step(input::WriteFailed{sync.write});
    }
  }
  void EndSnapshot(const OpenSync& sync, bool ok) {
    if (sync.installs) return Step(input::SnapshotInstalled{sync.snapshot.last_included, ok});
    Step(input::SnapshotTaken{sync.snapshot.last_included.index, kSnapshotBytes, ok});
  }
  void Change(std::istream& words) {
    using enum lockstep::ChangeKind;
    input::ProposeConfiguration request{next_request_++};
    // A change may go through a joint configuration that lasts until the next request, which then only leaves it.
    request.change.transition = static_cast<lockstep::Transition>(random_() % 3);
    for (std::string kind; !state_.configuration().joint() && words >> kind;) {
      request.change.members.push_back({kind == "voter"     ? kAddVoter
                                        : kind == "learner" ? kAddLearner
                                                            : kRemove,
                                        NextNode(words)});
    }
    Step(std::move(request));
  }
  void TakeSnapshotNow() {
    const Index index = state_.applied_index;
    if (index <= snapshot_written_ || state_.log.ConfigurationAt(index).configuration.voters.empty()) return;
    Do(effect::TakeSnapshot{{index, state_.log.TermAt(index).value_or(0)}, state_.log.ConfigurationAt(index)});
  }

  void Restore(Index index) {
    restored_ = snapshot_written_ = index;
    std::cout << "restore " << index << "\n";
  }
  static void WriteSnapshot(const char* how, const lockstep::Snapshot& snapshot) {
    std::cout << how << " snapshot " << snapshot.last_included.index << " " << snapshot.last_included.term << " "
              << MembersWord(snapshot.configuration.configuration) << " " << Codec::Encode(snapshot) << "\n";
  }
  void Sync(OpenSync sync) {
    syncs_.push_back(std::move(sync));
    std::cout << "sync " << ++syncs_asked_ << "\n";
  }
  static void Send(const lockstep::Message& message) {
    const std::string text = ToString(message);
    std::cout << "send " << message.dest.number << " " << Codec::Encode(message) << text.substr(text.find(' ')) << "\n";
  }

  void Do(const effect::SaveVote& write) {
    std::cout << "write term " << write.term << " " << write.voted_for.number << "\n";
    Sync({write.write_id});
  }
  void Do(const effect::AppendLog& write) {
    auto configuration = write.configurations.begin();
    Index index = write.first;
    for (const lockstep::EntryMeta& entry : write.entries) {
      std::cout << "write entry " << index++ << " " << entry.term;
      if (entry.kind == EntryKind::kNoOp) std::cout << " noop\n";
      if (entry.kind == EntryKind::kCommand) std::cout << " command " << entry.bytes << "\n";
      if (entry.kind != EntryKind::kConfiguration) continue;
      const Configuration& members = configuration++->configuration;
      std::cout << " members " << MembersWord(members) << " " << Codec::Encode(members) << "\n";
    }
    Sync({write.write_id});
  }
  void Do(const effect::TruncateLog& write) {
    std::cout << "write truncate " << write.last + 1 << "\n";
    Sync({write.write_id});
  }
  void Do(const effect::Send& send) {
    const auto sync = std::ranges::find(syncs_, send.after, &OpenSync::write);
    if (send.after == 0 || sync == syncs_.end()) return Send(send.message);
    sync->waiting.push_back(send.message);
  }
  void Do(const effect::LoadEntries& load) {
    immediate_.emplace_back(input::EntriesLoaded{load.peer, load.first, load.last});
  }
  // The state machine lags a little, as one on its own thread does.
  void Do(const effect::Apply& apply) {
    applies_.push_back(apply);
    apply_at_ = std::min(apply_at_, now_ + 1 + static_cast<int64_t>(random_() % 40));
  }
  void Do(const effect::SetTimer& set) {
    const std::array<int64_t, 3> millis = {kElectionMillis + static_cast<int64_t>(random_() % kElectionMillis),
                                           kElectionMillis / 4, kElectionMillis};
    timers_[static_cast<size_t>(set.timer)] = now_ + millis[static_cast<size_t>(set.timer)];
  }
  void Do(const effect::TakeSnapshot& take) {
    const lockstep::Snapshot snapshot{take.last_included, take.configuration, kSnapshotBytes};
    snapshot_written_ = take.last_included.index;
    WriteSnapshot("write", snapshot);
    Sync({.snapshot = snapshot});
  }
  static void Do(const effect::CompactLog& compact) { std::cout << "write compact " << compact.last.index << "\n"; }
  // A real host's checksum would refuse a snapshot whose chunks do not belong together.
  void Do(const effect::StoreSnapshotChunk& chunk) {
    if (chunk.offset == 0) incoming_ = chunk.last_included;
    if (incoming_ != chunk.last_included) incoming_ = {};
    immediate_.emplace_back(input::SnapshotChunkStored{chunk.write_id});
  }
  void Do(const effect::InstallSnapshot& install) {
    if (incoming_ != install.last_included) Die("the chunks of the snapshot do not belong together");
    Sync({.snapshot = {install.last_included, install.configuration, kSnapshotBytes}, .installs = true});
  }
  void Do(const effect::Outcome& outcome) const {
    static constexpr const char* kAnswers[] = {"ok", "refused", "unknown"};
    const bool is_late = outcome.lease_until_micros != 0 && outcome.lease_until_micros <= (now_ + 1) * 1000;
    if (outcome.request_id >= kFirstOwnRequest) return;
    std::cout << "done " << outcome.request_id << " " << kAnswers[is_late ? 1 : static_cast<size_t>(outcome.kind)]
              << "\n";
  }
  static void Do(const effect::Halt& halt) { Die(lockstep::ToString(lockstep::Effect(halt))); }
  // EndResponse reports these two changes.
  static void Do(const effect::ConfigurationChanged& /*changed*/) {}
  static void Do(const effect::RoleChanged& /*changed*/) {}

  int64_t now_;
  std::mt19937_64 random_;
  lockstep::State state_;
  lockstep::EffectSink effects_;
  std::deque<lockstep::Event> immediate_;  // These completions need no disk.
  std::deque<OpenSync> syncs_;
  uint64_t syncs_asked_ = 0;
  std::array<int64_t, 3> timers_ = {kNever, kNever, kNever};
  std::vector<effect::Apply> applies_;
  int64_t apply_at_ = kNever;
  Index restored_ = 0;
  Index snapshot_written_ = 0;
  lockstep::LogPosition incoming_;
  Configuration founders_;
  Configuration reported_members_;
  lockstep::RequestId next_request_ = kFirstOwnRequest;
};

void Serve(bool leases) {
  std::ios::sync_with_stdio(false);  // Reading from std::cin still flushes std::cout.
  // A lease is safe only while no clock jumps.
  std::cout << "lockstep-adapter 1 lockstep-core reuse read transfer snapshot members learners joint reorder duplicate "
            << "unreachable write-failure answers-all" << (leases ? "" : " clock-jump") << "\n";
  std::optional<CoreHost> host;
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    const auto word = Next<std::string>(words);
    const auto now = Next<int64_t>(words);
    if (word == "boot") {
      const NodeId id = NextNode(words);
      host.emplace(now, id, Next(words), words, leases);
    }
    if (!host.has_value()) Die("the first input must be boot");
    if (word != "boot") host->Take(word, now, words);
    host->EndResponse();
  }
}

}  // namespace
}  // namespace core_adapter

int main(int argc, char** argv) {
  const bool leases = argc == 2 && std::string(argv[1]) == "--leases";
  if (argc > 1 && !leases) core_adapter::Die("usage: core_adapter [--leases]");
  core_adapter::Serve(leases);
}
