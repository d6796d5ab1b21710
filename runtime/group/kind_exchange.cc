#include "runtime/group/kind_exchange.h"

#include <string>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

// Peer messages can be lost, so after each change of leader or membership a node reports this many times whether its
// state machine has sessions.
constexpr int kAnnouncements = 3;

}  // namespace

KindExchange::KindExchange(const PartHost& host, MachineKind kind) : host_(host), kind_(kind), timer_(host.scheduler) {
  host_.peers.SetNoteReceiver(host_.options.group, Topic::kMachineKind,
                              [this](NodeId source, std::string_view bytes) { Receive(source, bytes); });
}

KindExchange::~KindExchange() { host_.peers.SetNoteReceiver(host_.options.group, Topic::kMachineKind, nullptr); }

void KindExchange::OnClusterChanged() {
  if (kind_ != MachineKind::kSessions) return;
  announcements_left_ = kAnnouncements;
  timer_.Set(0, [this] { Announce(); });
}

void KindExchange::Announce() {
  const State& state = host_.driver.state();
  for (const Peer& peer : state.leading.peers) Send(peer.id);
  if (state.leader != kNoNode && state.leader != state.id) Send(state.leader);
  if (--announcements_left_ > 0) timer_.Set(host_.options.member_poll_micros, [this] { Announce(); });
}

void KindExchange::Send(NodeId dest) {
  host_.peers.SendNote(host_.options.group, Topic::kMachineKind, dest, ToString(kind_));
}

void KindExchange::Receive(NodeId source, std::string_view bytes) {
  const State& state = host_.driver.state();
  if (bytes == ToString(kind_)) return;
  if (state.role == Role::kLeader && kind_ == MachineKind::kPlain) return Send(source);
  if (source != state.leader || !host_.options.checks_machine_kind) return;
  host_.driver.Stop(absl::FailedPreconditionError(
      absl::StrCat("the leader, node ", ToString(source), ", runs its state machine ",
                   kind_ == MachineKind::kSessions ? "without" : "with",
                   " a SessionMachine, unlike this node. Replace this node with one of the leader's kind, as if it had "
                   "lost its disk. A cluster changes its kind only by backup and restore")));
}

}  // namespace lockstep::runtime
