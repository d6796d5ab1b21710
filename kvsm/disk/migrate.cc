// This file converts a state of format 2 to format 3, at its first start.
#include "kvsm/disk/disk_engine.h"

namespace lockstep::kvsm {

void DiskEngine::WeighAll() {
  VersionView found;
  for (KeyCursor walk = KeysOf(KeyRange::From("").WithValues(false)); !walk.is_over(); walk.Next()) {
    if (walk.Find(kNewest, found)) counts_.Weigh(walk.key(), WeightOf(found, walk.bytes_found()), found.mod_revision);
  }
  SetRow(kFormatRow, kFormat);
  AddRows();
  Flush();
}

}  // namespace lockstep::kvsm
