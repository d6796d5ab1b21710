// This example drives the core directly. Three nodes in one process agree on the order of some words, and one restarts.
//
// `Host` is the loop around `Step`: it passes in events, performs the returned effects and reports their completion. A
// real program differs in three ways: writes are asynchronous, so a `Send` must wait for the write that it names;
// messages cross a network; and timers use a clock. lockstep/node.h provides all three.
#include <array>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "lockstep/core.h"

namespace effect = lockstep::effect;
namespace input = lockstep::input;
using lockstep::Event;
using lockstep::Index;
using lockstep::NodeId;

// The Raft core never sees command payloads. The Host class sends them with the messages, and stores them with
// the log entries.
using Commands = std::vector<std::string>;
struct Packet {
  lockstep::Message message;
  Commands commands;  // An AppendEntries message carries one command per entry.
};
std::deque<Packet> network;

struct Disk {
  lockstep::DurableState core;
  Commands commands;  // Holds one command per log entry, starting at index 1.
};

class Host {
 public:
  Host(NodeId id, Disk& disk) : disk_(disk), random_(id.number) {
    std::random_device entropy;  // The Raft core needs a unique random number each time a node starts.
    auto state =
        lockstep::Start(id, {.defers_to_rivals = true}, uint64_t{entropy()} << 32 | entropy(), disk.core, effects_);
    if (!state.ok()) std::cerr << state.status() << "\n", std::exit(1);
    state_ = *std::move(state);
    CarryOut();
  }

  // Passes an event to the Raft core. `commands` are the payloads of the log entries from index `first` on.
  void Take(Event event, Index first = 0, Commands commands = {}) {
    first_ = first;
    commands_ = std::move(commands);
    effects_.clear();
    lockstep::Step(state_, {std::move(event), {}}, effects_);
    CarryOut();
  }
  void Receive(Packet packet) {
    const auto* append = std::get_if<lockstep::AppendEntries>(&packet.message.body);
    const Index first = append != nullptr ? append->previous.index + 1 : 0;
    Take(input::Receive{std::move(packet.message)}, first, std::move(packet.commands));
  }
  void Propose(const std::string& command) {
    const auto bytes = static_cast<uint32_t>(command.size());
    Take(input::Propose{{{++last_request_, bytes}}}, state_.log.last_index() + 1, {command});
  }
  void PassMillisecond() {
    static const std::array<Event, 3> kTimeouts = {input::ElectionTimeout{}, input::HeartbeatTimeout{},
                                                   input::QuorumCheckTimeout{}};
    for (size_t timer = 0; timer < timers_.size(); ++timer) {
      if (timers_[timer] > 0 && --timers_[timer] == 0) Take(kTimeouts[timer]);
    }
  }

  bool is_leader() const { return state_.role == lockstep::Role::kLeader; }
  const std::string& applied_words() const { return applied_words_; }

 private:
  void CarryOut() {
    std::vector<Event> done;
    for (const lockstep::Effect& effect : effects_) {
      std::visit([this, &done](const auto& e) { Do(e, done); }, effect);
    }
    for (Event& event : done) Take(std::move(event));
  }

  void Do(const effect::SaveVote& write, std::vector<Event>& done) {
    disk_.core.term = write.term;
    disk_.core.voted_for = write.voted_for;
    done.emplace_back(input::WriteDone{write.write_id});
  }
  void Do(const effect::AppendLog& write, std::vector<Event>& done) {
    TruncateLogAfter(write.first - 1);
    auto configuration = write.configurations.begin();
    for (const lockstep::EntryMeta& entry : write.entries) {
      const Index index = disk_.core.log.last_index() + 1;
      disk_.commands.push_back(entry.kind == lockstep::EntryKind::kCommand ? commands_[index - first_] : "");
      if (entry.kind == lockstep::EntryKind::kConfiguration) {
        disk_.core.log.Append(entry, (configuration++)->configuration);
      } else {
        disk_.core.log.Append(entry);
      }
    }
    done.emplace_back(input::WriteDone{write.write_id});
  }
  void Do(const effect::TruncateLog& write, std::vector<Event>& done) {
    TruncateLogAfter(write.last);
    done.emplace_back(input::WriteDone{write.write_id});
  }
  void TruncateLogAfter(Index last) {
    disk_.core.log.TruncateAfter(last);
    disk_.commands.resize(last);
  }

  void Do(const effect::Send& send, std::vector<Event>&) {
    Packet packet{send.message, {}};
    if (const auto* append = std::get_if<lockstep::AppendEntries>(&send.message.body)) {
      const auto first = disk_.commands.begin() + static_cast<std::ptrdiff_t>(append->previous.index);
      packet.commands.assign(first, first + static_cast<std::ptrdiff_t>(append->entries.size()));
    }
    network.push_back(std::move(packet));
  }
  void Do(const effect::Apply& apply, std::vector<Event>& done) {
    for (Index index = apply.first; index <= apply.last; ++index) {
      const std::string& command = disk_.commands[index - 1];
      if (!command.empty()) applied_words_ += command + " ";
    }
    done.emplace_back(input::Applied{apply.last});
  }
  void Do(const effect::SetTimer& set, std::vector<Event>&) {
    const int election = 150;
    int& timer = timers_[static_cast<size_t>(set.timer)];
    timer = election;
    if (set.timer == effect::Timer::kElection) timer += static_cast<int>(random_() % election);
    if (set.timer == effect::Timer::kHeartbeat) timer = election / 5;
  }
  void Do(const effect::Halt&, std::vector<Event>&) { std::abort(); }
  // All remaining kinds of effect are ignored, because snapshots are disabled and no client waits for outcomes.
  template <typename Other>
  void Do(const Other&, std::vector<Event>&) {}

  Disk& disk_;
  std::minstd_rand random_;
  lockstep::State state_;
  lockstep::EffectSink effects_;
  Index first_ = 0;
  Commands commands_;
  std::array<int, 3> timers_{};  // Holds the milliseconds left on each effect::Timer; 0 means stopped.
  lockstep::RequestId last_request_ = 0;
  std::string applied_words_;
};

int main() {
  const Commands words = {"one", "word", "after", "the", "other"};
  lockstep::Configuration founders;
  for (uint32_t n = 1; n <= 3; ++n) founders.voters.insert({n, 0});
  std::array<Disk, 3> disks;
  std::array<std::unique_ptr<Host>, 3> hosts;
  for (uint32_t n = 1; n <= 3; ++n) {
    disks[n - 1].core = lockstep::Founding(founders);
    hosts[n - 1] = std::make_unique<Host>(NodeId{n, 0}, disks[n - 1]);
  }
  size_t proposed = 0;
  for (int millis = 0; millis < 5'000; ++millis) {
    for (auto& host : hosts) {
      host->PassMillisecond();
      if (millis % 100 == 0 && host->is_leader() && proposed < words.size()) host->Propose(words[proposed++]);
    }
    for (; !network.empty(); network.pop_front()) {
      hosts[network.front().message.dest.number - 1]->Receive(network.front());
    }
    // Restart node 1. Only the contents of its disk survive.
    if (millis == 2'500) hosts[0] = std::make_unique<Host>(NodeId{1, 0}, disks[0]);
  }
  for (const auto& host : hosts) std::cout << host->applied_words() << "\n";
}
