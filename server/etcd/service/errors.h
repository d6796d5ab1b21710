// How a failed request ends for its client: the machine's errors, and the node's, as etcd's clients know them.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_ERRORS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_ERRORS_H_

#include "absl/status/status.h"
#include "kvsm/errors.h"
#include "server/common/request_error.h"
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

// The end of a call that ends with this error of the machine.
RpcStatus StatusOf(kvsm::Error error);
// The same as a text, as Go's gRPC prints errors: etcd tells a watch so why it has ended, and its clients compare that.
std::string PrintedInGo(kvsm::Error error);

// Returns the status with which etcd reports this failure.
RpcStatus EtcdStatusOf(RequestError error);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_ERRORS_H_
