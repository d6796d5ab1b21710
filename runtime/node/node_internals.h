// NodeInternals gives the library's own code the parts of a Node that programs do not see. It is not installed.
#ifndef LOCKSTEP_RUNTIME_NODE_NODE_INTERNALS_H_
#define LOCKSTEP_RUNTIME_NODE_NODE_INTERNALS_H_

#include "runtime/group/group.h"
#include "runtime/node/node.h"

namespace lockstep::runtime {

class Recorder;

// Call these functions only on the node's thread. Their results are valid as long as the node.
struct NodeInternals {
  // Returns the part of `node` that does not depend on the operating system.
  static Group& GroupOf(Node& node);
  // Returns null if nothing is recorded.
  static Recorder* RecorderOf(Node& node);
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_NODE_INTERNALS_H_
