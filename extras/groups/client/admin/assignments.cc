#include "extras/groups/client/admin/assignments.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace lockstep::client {
namespace {

bool IsOnProcess(const std::vector<NodeId>& members, uint32_t process) {
  return std::ranges::count(members, process, &NodeId::number) != 0;
}

// A Layout says where the groups are, and what the processes have been assigned so far.
class Layout {
 public:
  // `listing` outlives this object.
  explicit Layout(const Survey& listing) {
    for (const runtime::ProcessReport& process : listing.processes) {
      if (process.status.ok()) loads_[process.id.number] = {process.replicas.size(), process.free_bytes};
      for (const runtime::ReplicaReport& replica : process.replicas) {
        (replica.is_working ? hosted_ : stopped_).emplace(replica.group, process.id.number);
        if (CannotStart(replica)) taken_.emplace(replica.group, process.id.number);
        const runtime::ReplicaReport*& view = views_[replica.group];
        if (view == nullptr ||
            std::tie(replica.last_term, replica.last_index) > std::tie(view->last_term, view->last_index))
          view = &replica;
      }
    }
  }

  // Returns the most recent replica of each group.
  const std::map<uint64_t, const runtime::ReplicaReport*>& views() const { return views_; }

  // Assigns a new member of `view`'s group to a process other than `except`. That deletes a stopped replica there, so
  // such a process comes last, and only if a member leaves. A replica that cannot start is never chosen, because it may
  // hold writes that a forced restart has lost.
  Assignment Assign(const runtime::ReplicaReport& view, uint32_t except) {
    // A replica that is no voter comes first, because an earlier attempt has begun to fill it.
    std::set<std::tuple<bool, bool, uint64_t, size_t, uint32_t>> candidates;
    for (const auto& [number, load] : loads_) {
      if (number == except || IsOnProcess(view.voters, number) || taken_.contains({view.group, number})) continue;
      const bool deletes = stopped_.contains({view.group, number});
      if (deletes && except == 0) continue;
      const uint64_t lacking_bytes = view.needed_bytes - std::min(view.needed_bytes, load.free_bytes);
      candidates.emplace(deletes, !hosted_.contains({view.group, number}), lacking_bytes, load.replicas, number);
    }
    if (candidates.empty()) return {view.group, 0};
    const uint32_t choice = std::get<4>(*candidates.begin());
    Load& load = loads_[choice];
    ++load.replicas;
    load.free_bytes -= std::min(load.free_bytes, view.needed_bytes);
    taken_.emplace(view.group, choice);
    return {view.group, choice};
  }

 private:
  struct Load {
    size_t replicas = 0;
    uint64_t free_bytes = 0;
  };

  std::map<uint32_t, Load> loads_;
  std::map<uint64_t, const runtime::ReplicaReport*> views_;
  // These sets hold pairs of a group and a process.
  std::set<std::pair<uint64_t, uint32_t>> hosted_;
  std::set<std::pair<uint64_t, uint32_t>> stopped_;
  std::set<std::pair<uint64_t, uint32_t>> taken_;
};

}  // namespace

std::vector<Assignment> ChooseReplacements(const Survey& listing, uint32_t from, uint32_t to) {
  Layout layout(listing);
  std::vector<Assignment> assignments;
  for (const auto& [group, view] : layout.views()) {
    if (!IsOnProcess(view->voters, from) && !IsOnProcess(view->learners, from)) continue;
    assignments.push_back(to != 0 ? Assignment{group, to} : layout.Assign(*view, from));
  }
  return assignments;
}

std::vector<Assignment> ChooseAdditions(const Survey& listing, uint32_t voters) {
  Layout layout(listing);
  std::vector<Assignment> assignments;
  for (const auto& [group, view] : layout.views()) {
    for (size_t count = view->voters.size(); count < voters; ++count) {
      if (assignments.emplace_back(layout.Assign(*view, 0)).to == 0) break;
    }
  }
  return assignments;
}

}  // namespace lockstep::client
