#include "runtime/group/bootstrap/rollback_detector.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/group/bootstrap/sole_voter.h"
#include "runtime/machine/epoch.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kName = "testimonies";
constexpr const char* kLastName = "testimonies.last";
constexpr const char* kDamagedName = "testimonies.damaged";
constexpr uint64_t kBytesMax = 1 << 20;
constexpr int kPollsPerSave = 10;
// A node remembers at most this many nodes besides the members of its configuration.
constexpr size_t kOutsidersMax = 64;
// A node keeps this many of its runs once every member has checked it. Until then, any run may be the proof of a loss.
constexpr size_t kCheckedRunsMax = 16;

// Records in `roster` how far its owner's log is committed and durable, so that a start notices an older log without
// any peer. Returns true if `roster` changed.
bool RecordOwnLog(roster::Roster& roster, const State& state) {
  Index& known = roster.members[state.id].heard.committed;
  const Index committed = roster::PositionOf(state).committed;
  return std::exchange(known, std::max(known, committed)) < committed;
}

absl::Status OlderLogError(Index last, Index committed) {
  return absl::DataLossError(absl::StrCat(
      "these files are an older copy: the log ends at entry ", last, ", but '", kName, "' records that entry ",
      committed,
      " was committed. Restore the newest files, or remove this member from the cluster and add it again. If it is the "
      "only member and you accept the loss of writes, delete '",
      kName, "' and 'refused'"));
}

}  // namespace

RollbackDetector::RollbackDetector(const Host& host, Callbacks callbacks)
    : host_(host),
      callbacks_(std::move(callbacks)),
      patience_timer_(host.scheduler),
      sole_voter_timer_(host.scheduler),
      poll_timer_(host.scheduler),
      refuse_timer_(host.scheduler) {
  Load();
  host_.peers.SetNoteReceiver(host_.group, Topic::kAcknowledgedPositions,
                              [this](NodeId source, std::string_view bytes) { ReceiveNote(source, bytes); });
  poll_timer_.Set(0, [this] { Poll(); });
}

RollbackDetector::~RollbackDetector() {
  lifetime_.End();
  host_.peers.SetNoteReceiver(host_.group, Topic::kAcknowledgedPositions, nullptr);
  if (driver_ != nullptr) host_.peers.SetReceiver(host_.group, nullptr);
}

// A roster that cannot be read does not keep the node from starting, because the other members send theirs.
void RollbackDetector::Load() {
  const absl::StatusOr<std::string> text =
      host_.store != nullptr ? host_.store->LoadPositions() : ReadWholeFile(host_.files, kName, kBytesMax);
  if (absl::IsNotFound(text.status())) return;
  absl::StatusOr<roster::Roster> stored = text.ok() ? roster::Decode(*text) : text.status();
  if (stored.ok()) {
    roster_ = *std::move(stored);
    return;
  }
  if (host_.store == nullptr) host_.files.Rename(kName, kDamagedName).IgnoreError();
  load_error_ = absl::DataLossError(absl::StrCat("cannot read what this node knew about the other members (",
                                                 stored.status().message(), "); it learns that from them again"));
}

// An earlier release may have left the roster of a former cluster in this directory.
bool RollbackDetector::IsOfFormerCluster(NodeId self, const FoundingRecord& founding) const {
  const DiskId own = roster_.Find(self).identity.value;
  return founding.disk != 0 && own != 0 && own != founding.disk;
}

uint64_t RollbackDetector::Origin(NodeId self, const FoundingRecord& founding) const {
  if (roster_.group == 0 || IsOfFormerCluster(self, founding)) return roster::GroupIdentityOf(founding.disks);
  return (roster_.group & roster::kChosenByLeader) != 0 || roster_.replaces ? 0 : roster_.group;
}

void RollbackDetector::Guard(const Guarded& guarded) {
  const State& state = host_.state();
  const FoundingRecord& founding = guarded.founding;
  roster::Identity own = roster_.Find(state.id).identity;
  if (founding.disk != 0) {
    if (IsOfFormerCluster(state.id, founding)) roster_ = {};
    own = {founding.disk, false};
  } else if (own.value == 0) {
    own = {std::max<DiskId>(1, guarded.entropy.Draw()), true};
    unsaved_ = true;
  }
  const bool is_own = roster_.owner == state.id && !guarded.may_vote_twice;
  const Index committed = is_own ? roster_.Find(state.id).heard.committed : 0;
  roster::Adopt(roster_, state.id, own);
  roster_.members[state.id].heard.committed = committed;
  if (state.log.last_index() < committed) Refuse(OlderLogError(state.log.last_index(), committed));
  if (const absl::Status status = roster::CheckFloor(roster_, state.last_log()); is_own && !status.ok()) Refuse(status);
  for (const auto& [founder, disk] : founding.disks) {
    roster::Identity& known = roster_.members[founder].identity;
    if (known.value == 0) known = {disk, false};
  }
  if (roster_.group == 0) roster_.group = roster::GroupIdentityOf(founding.disks);
  // The recovery of a data directory leaves no roster, but begins an epoch.
  if (roster_.ancestry.empty() && roster_.group != 0 && EpochOf(state.current_term) != 0)
    roster_.ancestry = {roster_.group};
  roster_.is_survivor = guarded.is_survivor;
  const bool has_skipped_bootstrap = founding.disks.empty() && founding.founders.IsMember(state.id);
  roster_.replaces = guarded.may_vote_twice || has_skipped_bootstrap;
  may_vote_twice_ = guarded.may_vote_twice;
  at_start_ = roster::Extent{state.current_term, state.log.last_index()};
  // If the operator accepts that this node may have forgotten, the peers must not hold its earlier runs against it.
  if (may_vote_twice_) roster_.runs.clear();
  nonce_ = std::max<uint64_t>(1, guarded.entropy.Draw());
  roster::BeginRun(roster_, nonce_, may_vote_twice_ ? kCoversEveryPosition : *at_start_);
  // A new replica on a shared log has nothing to forget, so it saves its roster only when it meets a peer.
  unsaved_ = unsaved_ || host_.store == nullptr || state.current_term != 0;
  if (!may_vote_twice_) patience_timer_.Set(guarded.patience_micros, [] {});
  if (!may_vote_twice_ && IsSoleVoter(state) && !state.configuration().learners.empty())
    sole_voter_timer_.Set(guarded.sole_voter_patience_micros, [] {});
  driver_ = &guarded.driver;
  host_.peers.SetReceiver(host_.group, this);
}

// ---- Raft messages -------------------------------------------------------------------------------------

bool RollbackDetector::Admits(NodeId peer) {
  if (refused_) return false;
  Contact& contact = contacts_[peer];
  if ((contact.needs_answer || !contact.is_admitted) && !contact.was_asked) Greet(peer, /*asks=*/true);
  return contact.is_admitted;
}

absl::Status RollbackDetector::CheckAdmitted(NodeId peer) {
  if (Admits(peer)) return absl::OkStatus();
  const absl::Status& objection = contacts_[peer].objection;
  return objection.ok() ? absl::UnavailableError("the handshake is not complete") : objection;
}

// Right after a start, a vote also waits for the other members' rosters. Otherwise a member that has not seen what
// this node has forgotten could win its vote before a member that has seen it answers.
bool RollbackDetector::Passes(NodeId peer, const Message& message) {
  if (!Admits(peer)) return false;
  if (!patience_timer_.is_set() || !std::holds_alternative<RequestVote>(message.body)) return true;
  const State& state = host_.state();
  const auto has_answered = [&](NodeId member) { return member == state.id || Admits(member); };
  return state.leader != kNoNode || std::ranges::all_of(state.configuration().Members(), has_answered);
}

// An older copy that led before its learners have answered would acknowledge writes that its group never gets.
bool RollbackDetector::DefersElection() {
  if (!sole_voter_timer_.is_set()) return false;
  return std::ranges::any_of(host_.state().configuration().learners, [this](NodeId learner) {
    const Contact& contact = contacts_[learner];
    return !contact.was_admitted && !contact.was_lost && contact.objection.ok();
  });
}

void RollbackDetector::Send(Envelope envelope) {
  if (driver_ != nullptr && Passes(envelope.message.dest, envelope.message)) host_.peers.Send(std::move(envelope));
}

void RollbackDetector::Receive(Envelope envelope) {
  if (!Passes(envelope.message.source, envelope.message)) return;
  if (std::holds_alternative<Heartbeat>(envelope.message.body)) patience_timer_.Stop();
  driver_->Receive(std::move(envelope));
}

// A report may have been lost, or this process may have been resumed from a snapshot of its virtual machine.
void RollbackDetector::LoseContact(NodeId peer) {
  if (const auto contact = contacts_.find(peer); contact != contacts_.end())
    contact->second.needs_answer = contact->second.was_lost = true;
  if (!refused_) driver_->LoseContact(peer);
}

void RollbackDetector::OnPeerGone(NodeId peer) {
  if (!refused_) driver_->OnPeerGone(peer);
}

// ---- The roster ----------------------------------------------------------------------------------------

void RollbackDetector::Poll() {
  if (refused_) return;
  poll_timer_.Set(host_.poll_micros, [this] { Poll(); });
  if (!load_error_.ok()) callbacks_.news(std::exchange(load_error_, absl::OkStatus()));
  LearnAsLeader();
  Prune();
  const State& state = host_.state();
  const AcknowledgedPosition position = roster::PositionOf(state);
  const bool has_news = position != reported_ || roster_.group != reported_group_;
  // A roster in a store shares the fate of its log.
  if (driver_ != nullptr && host_.store == nullptr) unsaved_ = RecordOwnLog(roster_, state) || unsaved_;
  reported_ = position;
  reported_group_ = roster_.group;
  for (auto& [peer, contact] : contacts_) contact.was_asked = false;
  for (const NodeId member : state.configuration().Members()) {
    if (member == state.id) continue;
    const bool asks = contacts_[member].needs_answer;
    if (asks || has_news) Greet(member, asks);
  }
  if (polls_until_save_ > 0) --polls_until_save_;
  if (polls_until_save_ == 0) Save();
}

void RollbackDetector::LearnAsLeader() {
  const State& state = host_.state();
  if (state.role != Role::kLeader) return;
  AcknowledgedPositions positions;
  Learn(state, positions);
  for (const auto& [peer, position] : positions) {
    const bool was_known = roster_.Find(peer).identity.value != 0;
    if (!roster::Record(roster_, peer, contacts_[peer].identity, position)) continue;
    unsaved_ = true;
    if (!was_known && contacts_[peer].identity.value != 0) polls_until_save_ = 0;
  }
  if (roster_.group != 0) return;
  // No member has a bootstrap record, so the group gets its identity once all of its members have theirs.
  std::map<NodeId, DiskId> replicas;
  for (const NodeId member : state.configuration().Members()) {
    replicas[member] = roster_.Find(member).identity.value;
    if (replicas[member] == 0) return;
  }
  roster_.group = roster::GroupIdentityOf(replicas) | roster::kChosenByLeader;
  unsaved_ = true;
}

void RollbackDetector::Prune() {
  const State& state = host_.state();
  const auto has_checked = [&](NodeId member) { return member == state.id || contacts_[member].was_admitted; };
  std::vector<roster::Run>& runs = roster_.runs;
  if (runs.size() > kCheckedRunsMax && std::ranges::all_of(state.configuration().Members(), has_checked)) {
    runs.erase(runs.begin(), runs.end() - kCheckedRunsMax);
  }
  if (std::max(roster_.members.size(), contacts_.size()) <= kOutsidersMax) return;
  const size_t size_max = state.configuration().Members().size() + kOutsidersMax;
  const auto trim = [&](auto& nodes) {
    for (auto at = nodes.begin(); at != nodes.end() && nodes.size() > size_max;) {
      at = at->first == state.id || state.configuration().IsMember(at->first) ? std::next(at) : nodes.erase(at);
    }
  };
  // A peer whose contact is dropped may have seen positions of this run.
  if (contacts_.size() > size_max) at_start_.reset();
  trim(contacts_);
  trim(roster_.members);
}

void RollbackDetector::Save() {
  if (!unsaved_ || saving_) return;
  unsaved_ = false;
  polls_until_save_ = kPollsPerSave;
  const bool has_run = !roster_.runs.empty() && roster_.runs.back().id.nonce != 0;
  Store(roster_, nullptr, [this, has_run](const absl::Status& status) {
    unsaved_ = unsaved_ || !status.ok();
    // The next poll reports the position again, now with its run.
    if (status.ok() && has_run && !std::exchange(has_stored_run_, true)) reported_ = {};
  });
}

void RollbackDetector::Store(const roster::Roster& roster, std::function<absl::Status()> prepare,
                             const Completion& done) {
  LOCKSTEP_CHECK(!saving_);
  saving_ = true;
  const auto saved = lifetime_.Guard([this, done](const absl::Status& status) {
    saving_ = false;
    done(status);
  });
  if (host_.store != nullptr) return host_.store->SavePositions(roster::Encode(roster), saved);
  const auto write = [&files = host_.files, prepare = std::move(prepare), text = roster::Encode(roster)] {
    const absl::Status status = prepare != nullptr ? prepare() : absl::OkStatus();
    return status.ok() ? ReplaceFile(files, "", kName, text) : status;
  };
  host_.files.RunInBackground(write, saved);
}

// If this node cannot store the ancestry now, `source` repeats its handshake.
void RollbackDetector::Inherit(NodeId source, const roster::Roster& theirs) {
  if (saving_) return;
  // Those whom this node has admitted so far may be former members.
  for (auto& [peer, contact] : contacts_) contact.is_admitted = false;
  is_inheriting_ = true;
  roster::Roster heir = roster_;
  heir.group = theirs.group;
  heir.ancestry = theirs.ancestry;
  Store(heir, callbacks_.record_epochs, [this, source, theirs](const absl::Status& status) {
    is_inheriting_ = false;
    if (!status.ok() || refused_) return;
    roster_.group = theirs.group;
    roster_.ancestry = theirs.ancestry;
    Greet(source, /*asks=*/true);
  });
}

void RollbackDetector::Flush() {
  if (refused_ || is_inheriting_) return;
  LearnAsLeader();
  if (driver_ != nullptr && host_.store == nullptr) unsaved_ = RecordOwnLog(roster_, host_.state()) || unsaved_;
  if (!unsaved_ && !saving_) return;
  const std::string text = roster::Encode(roster_);
  if (host_.store != nullptr) return host_.store->SavePositions(text, [](const absl::Status&) {});
  // A save in the background may be using the temporary file of `kName`.
  if (ReplaceFile(host_.files, "", kLastName, text).ok() && host_.files.Rename(kLastName, kName).ok()) {
    host_.files.SyncDirectory("").IgnoreError();
  }
}

}  // namespace lockstep::runtime
