#include "sim/careless/ledger.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "sim/excuses.h"

namespace lockstep::sim::careless {

uint64_t Ledger::BeginWrite() {
  unapplied_.insert(++last_write_);
  if (!has_diverged_) wanted_.insert(last_write_);
  return last_write_;
}

void Ledger::EndWrite(uint64_t write, bool is_acknowledged) {
  if (unapplied_.erase(write) != 0 && is_acknowledged)
    context_.world.Fail("WritesKept", kNoNode, KeyOf(write) + " was acknowledged, but never applied");
  if (!is_acknowledged) wanted_.erase(write);
  if (is_acknowledged) acknowledged_.insert(write);
}

Writes Ledger::Owed() const {
  Writes owed = wanted_;
  std::erase_if(owed, [this](uint64_t write) { return !acknowledged_.contains(write); });
  return owed;
}

void Ledger::KeepOnly(const Writes& kept) {
  const size_t excused = std::erase_if(wanted_, [&kept](uint64_t write) { return !kept.contains(write); });
  if (Take(context_.world, Excuse::kLostWithFiles, excused != 0))
    context_.Log(0, absl::StrCat(excused, " writes may be lost, and ", wanted_.size(), " must stay"));
}

void Ledger::OnFilesChanged(DiskNote& note, const Writes& surviving) {
  note.version = ++last_version_;
  has_changed_files_ = true;
  context_.assumes_raft = false;
  KeepOnly(surviving);
}

void Ledger::OnTakingPart(uint64_t history, NodeId node, const DiskNote& note, Writes guarded) {
  guarded.insert(note.held.begin(), note.held.end());
  uint64_t& version = versions_.try_emplace({history, node}, note.version).first->second;
  if (std::exchange(version, note.version) != note.version)
    return Diverge(guarded, absl::StrCat("node ", ToString(node), " takes part with other files"));
  if (!histories_.insert(history).second) return;
  if (is_repaired_) context_.world.Fail("WritesKept", node, "a group that serves has been restarted by force");
  const std::optional<Writes> surviving = std::exchange(expected_, std::nullopt);
  if (!surviving.has_value() || has_diverged_) return Diverge(note.held, "a new cluster runs");
  if (has_changed_files_) KeepOnly(*surviving);
}

void Ledger::OnFounding(const Writes& surviving) {
  if (has_diverged_ || (has_changed_files_ && surviving.empty())) Diverge({}, "the group is founded again");
}

void Ledger::Diverge(const Writes& kept, const std::string& why) {
  context_.Log(0, "this can lose data: " + why);
  Take(context_.world, Excuse::kSecondHistory);
  has_diverged_ = true;
  context_.assumes_raft = false;
  KeepOnly(kept);
}

void Ledger::CheckAllLost(const Writes& surviving) {
  if (has_diverged_) return;
  for (const uint64_t write : Owed()) {
    if (has_changed_files_ && !surviving.contains(write)) continue;
    return context_.world.Fail("RemedyWorks", kNoNode, "a restore is advised, although a disk has " + KeyOf(write));
  }
}

void Ledger::OnRepaired() {
  has_changed_files_ = has_diverged_ = false;
  is_repaired_ = true;
}

}  // namespace lockstep::sim::careless
