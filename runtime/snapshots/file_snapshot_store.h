// This header forwards to the current location of the declarations.
#ifndef LOCKSTEP_RUNTIME_SNAPSHOTS_FILE_SNAPSHOT_STORE_H_
#define LOCKSTEP_RUNTIME_SNAPSHOTS_FILE_SNAPSHOT_STORE_H_

#include "runtime/storage/snapshots/file_snapshot_store.h"  // IWYU pragma: export

#endif  // LOCKSTEP_RUNTIME_SNAPSHOTS_FILE_SNAPSHOT_STORE_H_
