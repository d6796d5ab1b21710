// This header forwards to the current location of the declarations.
#ifndef LOCKSTEP_RUNTIME_DATA_FILE_DATA_STORE_H_
#define LOCKSTEP_RUNTIME_DATA_FILE_DATA_STORE_H_

#include "runtime/storage/blobs/file_data_store.h"  // IWYU pragma: export

#endif  // LOCKSTEP_RUNTIME_DATA_FILE_DATA_STORE_H_
