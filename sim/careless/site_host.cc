#include "sim/careless/site_host.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/remedy.h"
#include "sim/careless/site.h"
#include "sim/server_disk.h"

namespace lockstep::sim::careless {

SiteHost::SiteHost(Site& site, uint32_t number) : Supervisor(site.context(), number), site_(site) {}

void SiteHost::Halt() {
  if (process_ != nullptr) Crash();
  CancelStart();
}

void SiteHost::Resume() {
  refusal_ = absl::OkStatus();
  if (process_ == nullptr && is_used_) StartSoon(world_.NetworkDelay());
}

void SiteHost::Exit(const absl::Status& why) {
  if (std::exchange(is_exiting_, true)) return;
  site_.context().Log(number_, "exits: " + why.ToString());
  if (runtime::RemedyOf(why).action != runtime::Remedy::Action::kRepeat && !process_->IsInjectedIoError(why))
    refusal_ = why;
}

bool SiteHost::OnEnded(bool /*has_crashed*/) {
  life_.reset();
  return refusal_.ok();
}

void SiteHost::RunNextTask() {
  try {
    process_->tasks().RunNext();
    if (state() != nullptr) return Watch(*state());
    life_.reset();
  } catch (const ProcessExit&) {
    // The node cannot be asked any more what it has applied in this task.
    for (const uint64_t write : Writes(site_.ledger().unapplied())) site_.ledger().OnApplied(write);
  }
}

Writes SiteHost::FindGuarded(const State& now) const {
  const NodeSet& voters = now.configuration().voters;
  Writes guarded;
  for (const uint64_t write : site_.ledger().wanted()) {
    const auto guards = [&](const SiteHost* host) {
      return host != this && host->life_.has_value() && host->life_->history == life_->history &&
             voters.contains(host->life_->id) && host->note_.version == 0 && host->note_.held.contains(write);
    };
    if (2 * static_cast<size_t>(std::ranges::count_if(site_.hosts(), guards)) > voters.size()) guarded.insert(write);
  }
  return guarded;
}

void SiteHost::NoteFollowers(const State& now) {
  // Members learn each other's positions within half of this time (runtime/group/bootstrap/README.md).
  constexpr int64_t kLearningMicros = 1'000'000;
  if (now.role != Role::kLeader || world_.now < life_->noted_micros + kLearningMicros) return;
  life_->noted_micros = world_.now;
  life_->known = life_->noted;
  for (const Peer& peer : now.leading.peers)
    life_->noted[peer.id] = std::min(peer.progress.match_index, now.commit_index);
}

void SiteHost::CheckRefusal(const State& now) const {
  for (const SiteHost* host : site_.hosts()) {
    const std::optional<Life>& leader = host->life_;
    if (note_.version == 0 || !leader.has_value() || leader->history != life_->history || leader->id != now.leader)
      continue;
    const auto known = leader->known.find(now.id);
    if (known == leader->known.end() || known->second <= life_->first_last_index) continue;
    world_.Fail("MistakeRefused", {number_, 0},
                absl::StrCat("the operator has rolled this node back to index ", life_->first_last_index,
                             ", and it follows server ", host->number(), ", to which it had acknowledged index ",
                             known->second));
  }
}

void SiteHost::Watch(const State& now) {
  Ledger& ledger = site_.ledger();
  if (!life_.has_value() || life_->id != now.id || life_->history != history()) {
    const bool is_empty = now.log.last_index() == 0;
    if (is_empty) note_.held.clear();
    life_ = {
        history(),           now.id, now.current_term, now.voted_for, is_empty && now.configuration().IsVoter(now.id),
        now.log.last_index()};
  }
  NoteFollowers(now);
  // A sole voter needs nobody, and stops the former members even before it leads.
  const bool takes_part = (now.configuration().voters.size() == 1 && now.configuration().IsVoter(now.id)) ||
                          now.leader != kNoNode || now.current_term != life_->first_term ||
                          now.voted_for != life_->first_vote;
  if (takes_part && !std::exchange(life_->takes_part, true)) {
    if (life_->is_founder) ledger.OnFounding(site_.Surviving());
    CheckRefusal(now);
    ledger.OnTakingPart(life_->history, now.id, note_, FindGuarded(now));
  }
  if (process_->is_dead()) throw ProcessExit{absl::AbortedError("the process has crashed")};
  if (std::exchange(life_->seen_index, now.applied_index) != now.commit_index) {
    for (const uint64_t write : Writes(ledger.unapplied())) {
      if (HasApplied(KeyOf(write))) ledger.OnApplied(write);
    }
  }
  if (now.commit_index > now.storage.durable_index || life_->held_index == now.applied_index) return;
  life_->held_index = now.applied_index;
  for (const uint64_t write : ledger.wanted()) {
    if (!note_.held.contains(write) && Has(KeyOf(write))) note_.held.insert(write);
  }
}

}  // namespace lockstep::sim::careless
