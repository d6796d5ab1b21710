// PositionStore persists the log positions that a group's members are known to have acknowledged. A RollbackDetector
// uses it instead of a file when the group has no data directory of its own.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_POSITION_STORE_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_POSITION_STORE_H_

#include <string>

#include "runtime/files.h"

namespace lockstep::runtime {

class PositionStore {
 public:
  virtual ~PositionStore() = default;

  // Returns the text that SavePositions last saved, or an empty string. The text says, for each member, up to which
  // position that member is known to have acknowledged the Raft log.
  virtual std::string LoadPositions() const = 0;
  // Saves `text`, the serialized list of how far each member has acknowledged the Raft log, replacing the previous
  // list. `done` runs once the text is durable or the write has failed, and never within the call.
  virtual void SavePositions(std::string text, Completion done) = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_POSITION_STORE_H_
