// PoisoningEngine is an engine for tests and the simulator that gives callers only what Engine's contract promises.
//
// It stores versions in a MemoryEngine but returns views of copies, and overwrites each copy as soon as the contract
// allows its view to become invalid. It also withholds every value that the caller did not ask for. A caller that uses
// a view for too long therefore reads wrong bytes every time, even without a sanitizer.
#ifndef LOCKSTEP_KVSM_MEMORY_POISONING_ENGINE_H_
#define LOCKSTEP_KVSM_MEMORY_POISONING_ENGINE_H_

#include <memory>

#include "kvsm/storage.h"

namespace lockstep::kvsm {

class PoisoningStorage final : public Storage {
 public:
  std::unique_ptr<Engine> MakeEngine() override;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_MEMORY_POISONING_ENGINE_H_
