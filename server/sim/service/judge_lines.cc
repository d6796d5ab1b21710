// What those are told who wait in lines: locks and elections.
#include <algorithm>
#include <limits>
#include <string>

#include "absl/strings/str_cat.h"
#include "server/sim/service/judge.h"
#include "sim/excuses.h"

namespace lockstep::sim {

Held Judge::Won(const Asked& asked, const std::string& name, const std::string& key, int64_t revision,
                uint32_t client) {
  Held held{key, 0, revision, 0, client};
  if (!Place(asked, revision, "a place in a line")) return held;
  const auto state = ledger_.StateAt(revision);
  const auto own = state.find(key);
  if (own != state.end()) {
    held.created = own->second.create;
    held.lease = own->second.lease;
  }
  const int64_t end = own == state.end() ? revision : ledger_.EndOf(key, held.created, revision);
  for (const Held& other : held_[name]) {
    if (other.key == key && other.created == held.created) continue;
    const int64_t others_end = ledger_.EndOf(other.key, other.created, other.since);
    const int64_t both = std::max(revision, other.since);
    if (both >= end || both >= others_end) continue;
    Fail("LockExclusionInv", absl::StrCat("at revision ", both, " clients ", client, " (", key, ") and ", other.client,
                                          " (", other.key, ") both hold ", name, " under leases that are valid"));
    return held;
  }
  const auto first = ledger_.FirstCreated(name + "/", revision);
  if (own == state.end() || !first.has_value() || first->key != key) {
    Fail("LockExclusionInv",
         absl::StrCat("client ", client, " was told at revision ", revision, " that it is the first of ", name,
                      " with ", key, ", and the first is ", first.has_value() ? first->key : std::string("nobody")));
    return held;
  }
  held_[name].push_back(held);
  return held;
}

void Judge::FoundLeader(const Asked& asked, const std::string& name, const etcdserverpb::ResponseHeader& header,
                        const mvccpb::KeyValue& leader) {
  if (!Place(asked, header.revision(), "an election's leader")) return;
  Reached(ServiceGoal::kLeaderAsked);
  const auto first = ledger_.FirstCreated(name + "/", header.revision());
  if (first.has_value() && first->key == leader.key() && first->value == leader.value() &&
      first->create == leader.create_revision() && first->mod == leader.mod_revision()) {
    return;
  }
  Fail("LogOrderProp",
       absl::StrCat("the leader of ", name, " at revision ", header.revision(), " is ",
                    first.has_value() ? first->key : std::string("nobody"), "; told was ", leader.ShortDebugString()));
}

void Judge::FoundNoLeader(const Asked& asked, const std::string& name) {
  for (int64_t at = asked.told == 0 ? 1 : ledger_.at(asked.told).revision; at <= ledger_.revision(); ++at) {
    if (!ledger_.FirstCreated(name + "/", at).has_value()) return;
  }
  Fail("LogOrderProp", absl::StrCat(name, " is said to have no leader, and has had one since position ", asked.told));
}

void Judge::Released(const Held& held, int64_t revision) {
  if (ledger_.EndOf(held.key, held.created, held.since) <= revision) return;
  Fail("LogOrderProp", absl::StrCat(held.key, " is said to be gone at revision ", revision, ", and is not"));
}

void Judge::Resigned(const Held& held, int64_t revision) {
  Released(held, revision);
  // A resignation without effect is not the only command that shows its revision.
  const bool has_deleted = ledger_.IsShown(revision) && ledger_.FirstAt(revision) == ledger_.LastAt(revision);
  if (has_deleted && ledger_.EndOf(held.key, held.created, held.since) < revision) {
    Fail("LockExclusionInv", absl::StrCat("an outdated resignation has deleted ", held.key, " at revision ", revision));
  }
}

void Judge::ObservedLeader(const std::string& name, const mvccpb::KeyValue& leader, int64_t& from) {
  Reached(ServiceGoal::kObserved);
  const std::string prefix = name + "/";
  // After its first leader, an observer hears of every change of the leader, once, unless a compaction intervenes.
  const auto known =
      from > std::max<int64_t>(0, ledger_.compact_revision()) ? ledger_.FirstCreated(prefix, from) : std::nullopt;
  // Only changes below the prefix make another one first.
  for (int64_t at = std::max<int64_t>(from, 1);;) {
    const auto first = ledger_.FirstCreated(prefix, at);
    const bool is_news = first.has_value() && first != known;
    if (is_news && first->key == leader.key() && first->mod == leader.mod_revision() &&
        first->value == leader.value()) {
      from = at;
      return;
    }
    if (is_news && known.has_value()) {
      // The disk engine may have to read a successor from its files, and then goes on with the present leader.
      const bool is_successor = ledger_.EndOf(known->key, known->create, from) <= at;
      if (!Take(world_, Excuse::kSkippedLeader, world_.scenario.disk_engine && is_successor)) break;
    }
    size_t next = ledger_.ChangesFrom(at + 1);
    while (next < ledger_.changes().size() && !ledger_.changes()[next].key.starts_with(prefix)) ++next;
    if (next == ledger_.changes().size()) break;
    at = ledger_.changes()[next].mod;
  }
  Fail("LogOrderProp", absl::StrCat("an observer of ", name, " heard of ", leader.ShortDebugString(),
                                    ", who is not the next leader after revision ", from));
}

void Judge::Proclaimed(const Asked& asked, const Held& held, const std::string& value, int64_t revision) {
  if (!Place(asked, revision, "a proclamation")) return;
  Reached(ServiceGoal::kProclaimed);
  for (size_t i = ledger_.ChangesFrom(revision); i < ledger_.changes().size(); ++i) {
    const Ledger::Change& change = ledger_.changes()[i];
    if (change.mod != revision) break;
    if (change.key == held.key && change.value == value && change.create == held.created &&
        change.lease == held.lease) {
      return;
    }
  }
  Fail("LogOrderProp", absl::StrCat("a proclamation of ", held.key, " was answered at revision ", revision,
                                    ", which changes something else"));
}

}  // namespace lockstep::sim
