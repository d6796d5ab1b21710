#include "runtime/group/bootstrap/roster.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "runtime/group/bootstrap/ancestry.h"
#include "runtime/group/bootstrap/migrate.h"
#include "runtime/group/bootstrap/number_line.h"
#include "runtime/machine/epoch.h"

namespace lockstep::runtime::roster {
namespace {

constexpr std::string_view kFormatLine = "lockstep roster, format 2\n";
// Earlier releases cannot read this format. They know no epochs, and would apply the group's log differently.
constexpr std::string_view kFormatLineWithAncestry = "lockstep roster, format 3\n";
// Only release 0.4.0 wrote this format, for an older copy that waited for the other members, or for a newer log.
constexpr std::string_view kFormatLineWithRollback = "lockstep roster, format 4\n";
constexpr const char* kReplaceAdvice = " from the cluster and add it again, as after the loss of a disk";
constexpr size_t kRunsMax = 1024;

bool AreSame(Identity a, Identity b) { return a.value != 0 && a.value == b.value; }

bool Contradict(Identity a, Identity b) {
  return a.value != 0 && b.value != 0 && a.value != b.value && !(a.is_migrated && b.is_migrated);
}

void Raise(AcknowledgedPosition& known, const AcknowledgedPosition& shown) {
  if (std::tie(shown.term, shown.index) > std::tie(known.term, known.index)) {
    known.term = shown.term;
    known.index = shown.index;
  }
  known.committed = std::max(known.committed, shown.committed);
}

// Returns DataLoss unless `runs` include the run that `source` has seen, and the next one began with its position.
// A run of another series must have preceded all of `runs`, as it has if the node has lost nothing but its roster.
absl::Status CheckContinues(const std::vector<Run>& runs, NodeId source, const Sighting& seen) {
  const auto next = std::ranges::find_if(
      runs, [&seen](const Run& run) { return run.id.series != seen.run.series || run.id.number > seen.run.number; });
  if (next != runs.begin() && std::prev(next)->id != seen.run) {
    return absl::DataLossError(absl::StrCat("these files are an older copy: node ", ToString(source),
                                            " has seen this member run on another copy of them, in term ",
                                            seen.position.term, ". Restore the newest files, or remove this member",
                                            kReplaceAdvice));
  }
  if (next == runs.end()) return absl::OkStatus();
  return ExamineExtent(next->at_start.term, next->at_start.last_index, source, seen.position);
}

// Returns true if `known` changed. A run that shows no new position has made no promise that a copy could lack.
bool RecordSighting(Sighting& known, const Sighting& shown) {
  if (shown.run.series == 0) return false;
  AcknowledgedPosition position = known.position;
  Raise(position, shown.position);
  if (shown.run.series == known.run.series && (shown.run.number < known.run.number || position == known.position)) {
    return false;
  }
  known = {shown.run, shown.run.series == known.run.series ? position : shown.position};
  return true;
}

absl::Status OtherGroupError(NodeId source) {
  return absl::FailedPreconditionError(
      absl::StrCat("node ", ToString(source),
                   " belongs to another group or cluster that was created with the same id. Delete the data of the "
                   "one that is no longer in use"));
}

}  // namespace

Entry Roster::Find(NodeId node) const {
  const auto at = members.find(node);
  return at == members.end() ? Entry() : at->second;
}

// Founders that run different releases must get the same result, so this function must never change.
uint64_t GroupIdentityOf(const std::map<NodeId, DiskId>& replicas) {
  if (replicas.empty()) return 0;
  uint64_t hash = 0;
  for (const auto& [node, identity] : replicas) hash = (hash ^ (hash >> 32) ^ identity) * 0x9e3779b97f4a7c15;
  return std::max<uint64_t>(hash & ~kChosenByLeader, 1);
}

AcknowledgedPosition PositionOf(const State& state) {
  const Storage& storage = state.storage;
  const bool has_entries_of_term =
      storage.durable_term == state.current_term && state.log.Matches({storage.durable_index, state.current_term});
  return {storage.durable_term, has_entries_of_term ? storage.durable_index : 0,
          std::min(state.commit_index, storage.durable_index)};
}

void Adopt(Roster& roster, NodeId self, Identity identity) {
  roster.members[self] = {identity, {}, {}};
  if (std::exchange(roster.owner, self) == self || roster.runs.empty()) return;
  roster.runs.clear();
  roster.floor = {};
  for (auto& [node, entry] : roster.members) entry.seen = {};
}

void BeginRun(Roster& roster, uint64_t series, Extent at_start) {
  std::vector<Run>& runs = roster.runs;
  if (!runs.empty() && runs.back().id.nonce == 0) return;
  const RunId last = runs.empty() ? RunId{.series = std::max<uint64_t>(series, 1)} : runs.back().id;
  if (runs.size() >= kRunsMax) runs.erase(runs.begin());
  runs.push_back({{last.series, last.number + 1, 0}, at_start});
}

// The survivor also recognizes those whom no ancestry lists, because release 0.3.0 recorded none.
bool IsFormerMember(NodeId self, const Roster& mine, const Roster& theirs) {
  if (theirs.group == 0 || theirs.group == mine.group) return false;
  const bool is_known =
      AreRelated(theirs.group, mine.group) || AreSame(theirs.Find(self).identity, mine.Find(self).identity);
  return Supersedes(mine.ancestry, theirs.group) || (mine.is_survivor && is_known);
}

// A node that has entries, but has never been in an epoch, may be a former member that lacks its group's identity.
bool MayInherit(const Roster& mine, Extent now, const Roster& theirs) {
  return mine.ancestry.empty() && !theirs.ancestry.empty() && (now.last_index == 0 || EpochOf(now.term) != 0);
}

absl::Status Compare(NodeId self, const Roster& mine, Extent before, Extent now, NodeId source, const Roster& theirs) {
  const Identity own = mine.Find(self).identity;
  const Identity shown = theirs.Find(source).identity;
  const Identity expected = mine.Find(source).identity;
  const Entry known = theirs.Find(self);
  const bool is_other_group = mine.group != 0 && theirs.group != 0 && mine.group != theirs.group;
  if (Supersedes(theirs.ancestry, mine.group)) return absl::AbortedError("the group was restarted without this node");
  if (IsFormerMember(self, mine, theirs)) {
    return absl::FailedPreconditionError(
        absl::StrCat("node ", ToString(source), " is a member from before the forced restart. Remove that replica"));
  }
  // The survivor has forgotten the other members on purpose, so it cannot tell whose word counts.
  if (is_other_group && mine.is_survivor) return OtherGroupError(source);
  // This check precedes the next, because a node that has lost its disk must not be able to stop one that has not.
  if (Contradict(expected, shown) && !theirs.replaces) {
    return absl::FailedPreconditionError(absl::StrCat(
        "node ", ToString(source), " has lost its disk, or has another one. Remove that member", kReplaceAdvice));
  }
  const bool is_other_disk = Contradict(known.identity, own);
  if (is_other_disk && !mine.replaces) {
    return absl::DataLossError(absl::StrCat("node ", ToString(source),
                                            " knows this node with a different disk, whose votes and entries are not "
                                            "here. Put that disk back, or remove this member",
                                            kReplaceAdvice));
  }
  const bool are_strangers = !AreSame(expected, shown) && !AreSame(known.identity, own);
  const bool is_recovered = !mine.ancestry.empty() || !theirs.ancestry.empty();
  if (is_other_group && (are_strangers || (is_recovered && !mine.replaces))) return OtherGroupError(source);
  if (mine.ancestry != theirs.ancestry) {
    return absl::UnavailableError(
        absl::StrCat("the group has been recovered, and this node or node ", ToString(source),
                     " has not recorded that. A new member needs an empty directory, and release 0.4.0 or later"));
  }
  if (is_other_disk) return absl::OkStatus();
  absl::Status status = ExamineExtent(before.term, before.last_index, source, known.seen);
  if (status.ok()) status = CheckContinues(mine.runs, source, known.sighting);
  return status.ok() ? ExamineExtent(now.term, now.last_index, source, known.heard) : status;
}

absl::Status CheckFloor(const Roster& mine, LogPosition last) {
  if (std::tie(last.term, last.index) >= std::tie(mine.floor.term, mine.floor.index)) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "these files are an older copy, as an earlier start has found. Restore the newest files, or remove this member",
      kReplaceAdvice));
}

bool Record(Roster& roster, NodeId node, Identity identity, const AcknowledgedPosition& position) {
  // A node that has promised nothing has nothing to forget.
  if (position == AcknowledgedPosition()) return false;
  Entry& entry = roster.members[node];
  const Entry old = entry;
  if (Contradict(entry.identity, identity)) entry = {};
  if (identity.value != 0) entry.identity = identity;
  Raise(entry.seen, position);
  Raise(entry.heard, position);
  return entry != old;
}

bool Absorb(NodeId self, Roster& mine, NodeId source, const Roster& theirs) {
  const Entry sender = theirs.Find(source);
  // A sender that shows no position has not yet checked itself against this node's roster.
  if (sender.seen == AcknowledgedPosition()) return false;
  bool changed = Record(mine, source, sender.identity, sender.seen);
  changed = RecordSighting(mine.members[source].sighting, sender.sighting) || changed;
  // Members that know each other have different group identities only if a leader has chosen one, or if a sole
  // founder has replaced its disk.
  const bool yields = mine.replaces || ((mine.group & kChosenByLeader) != 0 && theirs.group < mine.group);
  if (theirs.group != 0 && theirs.group != mine.group && (mine.group == 0 || (yields && !theirs.replaces))) {
    mine.group = theirs.group;
    changed = true;
  }
  for (const auto& [node, told] : theirs.members) {
    if (node == self || node == source) continue;
    Entry& entry = mine.members[node];
    if (Contradict(entry.identity, told.identity)) continue;
    const Entry old = entry;
    if (entry.identity.value == 0) entry.identity = told.identity;
    Raise(entry.heard, told.heard);
    changed = changed || entry != old;
  }
  return changed;
}

std::string Encode(const Roster& roster) {
  std::string text(roster.ancestry.empty() ? kFormatLine : kFormatLineWithAncestry);
  absl::StrAppend(&text, "group ", roster.group, roster.replaces ? " 1\n" : " 0\n");
  for (const uint64_t identity : roster.ancestry) absl::StrAppend(&text, "ancestry ", identity, "\n");
  for (const auto& [node, entry] : roster.members) {
    absl::StrAppend(&text, "member ", node.number, " ", node.incarnation, " ", entry.identity.value,
                    entry.identity.is_migrated ? " 1" : " 0");
    for (const AcknowledgedPosition& position : {entry.seen, entry.heard}) {
      absl::StrAppend(&text, " ", position.term, " ", position.index, " ", position.committed);
    }
    text += '\n';
    if (const auto& [run, position] = entry.sighting; run.series != 0) {
      absl::StrAppend(&text, "sighting ", run.series, " ", run.number, " ", run.nonce, " ", position.term, " ",
                      position.index, " ", position.committed, "\n");
    }
  }
  if (roster.owner != kNoNode)
    absl::StrAppend(&text, "owner ", roster.owner.number, " ", roster.owner.incarnation, "\n");
  for (const auto& [id, at_start] : roster.runs) {
    absl::StrAppend(&text, "run ", id.series, " ", id.number, " ", id.nonce, " ", at_start.term, " ",
                    at_start.last_index, "\n");
  }
  absl::StrAppend(&text, "crc32c ", Crc32c(text), "\n");
  return text;
}

absl::StatusOr<Roster> Decode(std::string_view text) {
  const std::string_view format = text.substr(0, kFormatLine.size());
  if (format != kFormatLine && format != kFormatLineWithAncestry && format != kFormatLineWithRollback)
    return DecodeFormat1(text);
  std::string_view rest = text.substr(kFormatLine.size());
  std::array<uint64_t, 2> group{};
  bool is_intact = TakeLine(rest, "group", group);
  Roster roster{group[0], group[1] != 0, {}};
  for (std::array<uint64_t, 1> n{}; TakeLine(rest, "ancestry", n);) roster.ancestry.push_back(n[0]);
  for (std::array<uint64_t, 10> n{}; is_intact && TakeLine(rest, "member", n);) {
    const NodeId node{static_cast<uint32_t>(n[0]), static_cast<uint32_t>(n[1])};
    Entry entry{{n[2], n[3] != 0}, {n[4], n[5], n[6]}, {n[7], n[8], n[9]}};
    if (std::array<uint64_t, 6> s{}; TakeLine(rest, "sighting", s)) {
      entry.sighting = {{s[0], s[1], s[2]}, {s[3], s[4], s[5]}};
    }
    is_intact = n[0] <= UINT32_MAX && n[1] <= UINT32_MAX && roster.members.emplace(node, entry).second;
  }
  if (std::array<uint64_t, 2> n{}; TakeLine(rest, "owner", n)) {
    roster.owner = {static_cast<uint32_t>(n[0]), static_cast<uint32_t>(n[1])};
    is_intact = is_intact && n[0] <= UINT32_MAX && n[1] <= UINT32_MAX;
  }
  for (std::array<uint64_t, 5> n{}; TakeLine(rest, "run", n);)
    roster.runs.push_back({{n[0], n[1], n[2]}, {n[3], n[4]}});
  // The first number says that the owner was still waiting, so that no entry of its log can clear it.
  if (std::array<uint64_t, 5> n{}; TakeLine(rest, "rollback", n))
    roster.floor = n[0] != 0 ? LogPosition{UINT64_MAX, UINT64_MAX} : LogPosition{n[1], n[2]};
  const uint32_t expected = Crc32c(text.substr(0, text.size() - rest.size()));
  std::array<uint64_t, 1> checksum{};
  if (is_intact && TakeLine(rest, "crc32c", checksum) && checksum[0] == expected && rest.empty()) return roster;
  return absl::InvalidArgumentError("the roster is malformed or does not match its checksum");
}

}  // namespace lockstep::runtime::roster
