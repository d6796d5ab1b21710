// MemberNames holds the names that an operator gave to the members, as far as their recordings state them.
#ifndef LOCKSTEP_SIM_INCIDENT_NAMES_H_
#define LOCKSTEP_SIM_INCIDENT_NAMES_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/types.h"

namespace lockstep::sim {

class MemberNames {
 public:
  void Set(NodeId id, std::string name) { names_[id] = std::move(name); }
  const std::map<NodeId, std::string>& all() const { return names_; }

  // Returns the member's name, or an empty string.
  std::string NameOf(NodeId id) const { return names_.contains(id) ? names_.at(id) : ""; }
  // Returns text like "2 (berlin)", or "2" if the name is unknown.
  std::string Label(NodeId id) const { return ToString(id) + (names_.contains(id) ? " (" + names_.at(id) + ")" : ""); }
  // Returns text like "member 2 (berlin)".
  std::string Of(NodeId id) const { return "member " + Label(id); }
  // Returns text like "member 2" or "members 1, 2 and 3". Requires: `ids` are distinct.
  std::string OfAll(const std::vector<NodeId>& ids) const {
    std::string text = ids.size() == 1 ? "member" : "members";
    for (const NodeId id : ids) text += (id == ids.front() ? " " : id == ids.back() ? " and " : ", ") + Label(id);
    return text;
  }

 private:
  std::map<NodeId, std::string> names_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_NAMES_H_
