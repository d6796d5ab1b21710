#include "kvsm/znode_reader.h"

#include <algorithm>

#include "kvsm/znode_host.h"

namespace lockstep::kvsm {

std::unique_ptr<ZnodeReader> ZnodeReader::Open(const std::shared_ptr<Machine>& machine, Source source) {
  if (machine->znodes() == nullptr) return nullptr;
  return std::unique_ptr<ZnodeReader>(new ZnodeReader(machine, source));
}

ZnodeReader::ZnodeReader(const std::shared_ptr<Machine>& machine, Source source)
    : machine_(machine), slice_(machine->work().slice()) {
  Engine& engine = machine->store_.engine();
  if (source == Source::kEngineIfPersistent && engine.is_persistent()) {
    stored_ = engine.FreezeBulkRows();
  } else {
    tree_ = machine->znodes_->state()->Freeze();
  }
}

bool ZnodeReader::ReadSome(Engine::RowVisitor visitor, uint64_t units_max) {
  if (stored_ != nullptr) return stored_->ReadSome(std::min(slice_, units_max), visitor);
  return tree_->ReadSome(Slice(machine_->work()).Part(units_max), visitor);
}

}  // namespace lockstep::kvsm
