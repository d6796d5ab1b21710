// This header forwards to the current location of the declarations.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_KV_MACHINE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_KV_MACHINE_H_

#include "server/store/kv_machine.h"  // IWYU pragma: export

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_KV_MACHINE_H_
