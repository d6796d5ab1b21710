// This header forwards to the current location of the declarations.
#ifndef LOCKSTEP_RUNTIME_DATA_DATA_LOG_H_
#define LOCKSTEP_RUNTIME_DATA_DATA_LOG_H_

#include "runtime/storage/blobs/data_log.h"  // IWYU pragma: export

#endif  // LOCKSTEP_RUNTIME_DATA_DATA_LOG_H_
