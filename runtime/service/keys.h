// This header forwards to the current location of the declarations.
#ifndef LOCKSTEP_RUNTIME_SERVICE_KEYS_H_
#define LOCKSTEP_RUNTIME_SERVICE_KEYS_H_

#include "server/etcd/service/keys.h"  // IWYU pragma: export

#endif  // LOCKSTEP_RUNTIME_SERVICE_KEYS_H_
