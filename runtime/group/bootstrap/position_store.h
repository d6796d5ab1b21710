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

  // Returns the text-encoded log positions that SavePositions last saved, or an empty string.
  virtual std::string LoadPositions() const = 0;
  // Replaces the saved log positions with `text`. `done` runs once the text is durable or the write has failed, and
  // never within the call.
  virtual void SavePositions(std::string text, Completion done) = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_POSITION_STORE_H_
