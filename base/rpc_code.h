// RpcCode lists gRPC's status codes, with their numbers on the wire.
#ifndef LOCKSTEP_BASE_RPC_CODE_H_
#define LOCKSTEP_BASE_RPC_CODE_H_

#include <cstdint>

namespace lockstep {

enum class RpcCode : uint8_t {
  kOk = 0,
  kCancelled = 1,
  kCanceled = 1,  // This is the spelling of etcd and Go.
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kAlreadyExists = 6,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kAborted = 10,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kDataLoss = 15,
  kUnauthenticated = 16,
};

}  // namespace lockstep

#endif  // LOCKSTEP_BASE_RPC_CODE_H_
