// PositionStore keeps the acknowledged positions of a RollbackDetector that has no directory of its own.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_POSITION_STORE_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_POSITION_STORE_H_

#include <string>

#include "runtime/files.h"

namespace lockstep::runtime {

class PositionStore {
 public:
  virtual ~PositionStore() = default;

  // Returns the text that was last saved, or an empty string.
  virtual std::string LoadPositions() const = 0;
  // Replaces the saved text. `done` runs once the text is durable or the write has failed, and never within the call.
  virtual void SavePositions(std::string text, Completion done) = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_POSITION_STORE_H_
