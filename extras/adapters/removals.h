// Removals tracks the removed nodes of a library that ends them for good (the feature `removal-ends`).
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_REMOVALS_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_REMOVALS_H_

#include "core/log.h"
#include "sim/links.h"

namespace lockstep::sim::adapter {

class Removals {
 public:
  // Notes that a node was asked to remove `node`. The library may do so at any later time.
  void Request(NodeId node) { requested_ |= Only(node.number); }
  // Notes that `log` is committed up to `commit_index`.
  void Commit(const Log& log, Index commit_index) {
    for (const auto& [index, configuration] : log.configurations()) {
      if (index > commit_index) break;
      ServerSet members = 0;
      for (const NodeId member : configuration.Members()) members |= Only(member.number);
      removed_ |= index > index_ ? members_ & ~members : 0;
      if (index < index_) continue;
      index_ = index;
      members_ = members;
    }
  }

  // Returns true if the removal of `node` is committed.
  bool IsRemoved(NodeId node) const { return Has(removed_, node.number); }
  // Returns true if a change may still make `node` a voter or a learner.
  bool MayJoin(NodeId node) const { return !Has(requested_ | removed_, node.number); }

 private:
  Index index_ = 0;  // This is the index of the last committed configuration, which has `members_`.
  ServerSet members_ = 0;
  ServerSet requested_ = 0;
  ServerSet removed_ = 0;
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_REMOVALS_H_
