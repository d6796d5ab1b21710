// Converts the JSON of a request to its serialized message. These functions may run on any thread.
#ifndef LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_READER_H_
#define LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_READER_H_

#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace lockstep::server {

struct ObjectExtent {
  size_t bytes = 0;
  int depth = 0;  // An object that contains no other has the depth 1.
};

// Measures the JSON object at the start of `text`, or all of `text` if no object ends in it.
ObjectExtent MeasureObject(std::string_view text);

// Returns the serialized message for `json`, in which transactions may be nested as deeply as gRPC allows. It builds
// no message, which can take 50 times the size of its text. Errors: InvalidArgument.
absl::StatusOr<std::string> MessageFromJson(const google::protobuf::Descriptor& type, std::string_view json);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_READER_H_
