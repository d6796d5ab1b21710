// Converts between gRPC messages and the JSON of etcd's gateway. These functions may run on any thread.
#ifndef LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_MESSAGES_H_
#define LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_MESSAGES_H_

#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

// RequestBuffer keeps serialized requests in one buffer, because an HTTP body can hold millions of tiny ones.
class RequestBuffer {
 public:
  void Push(std::string_view request);
  // Removes the first request. The result is valid as long as the queue is. Requires: !empty().
  std::string_view Pop();
  bool empty() const { return next_ == ends_.size(); }
  // Returns the number of bytes of memory that the queue has allocated.
  size_t capacity() const { return bytes_.capacity() + ends_.capacity() * sizeof(uint32_t); }

 private:
  std::string bytes_;
  std::vector<uint32_t> ends_;
  size_t next_ = 0;
};

// Parses the JSON objects in `text` as requests of `method`. If the method is not client-streaming, only the first
// object is used. A blank text counts as one empty request.
// Errors: InvalidArgument.
absl::StatusOr<RequestBuffer> RequestsFromJson(const google::protobuf::MethodDescriptor& method, std::string_view text);

// Returns the JSON for a short serialized message, or nothing if it is nested too deeply for the protobuf library.
// JsonWriter converts messages of any size and depth.
std::optional<std::string> MessageToJson(const google::protobuf::Descriptor& type, const std::string& bytes);
// Returns `text` as a JSON string, with replacement characters for invalid UTF-8.
std::string JsonString(std::string_view text);

// Returns the HTTP status that etcd's gateway uses for a gRPC code.
int HttpStatusOf(RpcCode code);

// The next two functions return the JSON for the error of a unary call and of a stream, respectively.
std::string ErrorJson(const RpcStatus& status);
std::string StreamErrorJson(const RpcStatus& status);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_MESSAGES_H_
