// ZnodeReader reads a point-in-time view of the state machine's znode rows (znodes/rows.h) incrementally, while later
// commands are applied.
#ifndef LOCKSTEP_KVSM_ZNODE_READER_H_
#define LOCKSTEP_KVSM_ZNODE_READER_H_

#include <cstdint>
#include <memory>

#include "kvsm/engine.h"
#include "kvsm/machine.h"
#include "kvsm/znodes/state.h"

namespace lockstep::kvsm {

class ZnodeReader {
 public:
  enum class Source : uint8_t {
    // The rows come from the tree in memory, so the reader must stay on the state machine's thread.
    kTree,
    // If the storage engine is persistent, the serialized znodes (rows) are read from it, and the reader may move to
    // another thread. Otherwise this behaves like kTree.
    kEngineIfPersistent,
  };

  // Returns a reader of the current rows, or null if the state machine has no znodes. Requires: no command is half
  // applied.
  static std::unique_ptr<ZnodeReader> Open(const std::shared_ptr<Machine>& machine, Source source);

  // Visits the next rows in the order of their names. It stops after about `units_max` units of work, or after one loop
  // iteration's work budget if that is smaller. Returns true if more remain.
  bool ReadSome(Engine::RowVisitor visitor, uint64_t units_max = UINT64_MAX);

 private:
  ZnodeReader(const std::shared_ptr<Machine>& machine, Source source);

  const std::shared_ptr<Machine> machine_;
  // Holds a copy of Work::slice(), the work budget of one loop iteration, because another thread must not read the
  // state machine's Work.
  const uint64_t slice_;
  // Exactly one of the next two pointers is set.
  std::unique_ptr<znodes::State::Frozen> tree_;
  std::unique_ptr<Engine::RowCursor> stored_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_ZNODE_READER_H_
