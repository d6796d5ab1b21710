// This header forwards to the current location of the declarations.
#ifndef LOCKSTEP_RUNTIME_WAL_LOG_H_
#define LOCKSTEP_RUNTIME_WAL_LOG_H_

#include "runtime/storage/wal/log.h"  // IWYU pragma: export

#endif  // LOCKSTEP_RUNTIME_WAL_LOG_H_
