// JsonWriter converts one serialized response to JSON, a part at a time, and frees the response as it goes.
//
// The text of a response can be many times as large as the response, so it must never exist as a whole.
#ifndef LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_WRITER_H_
#define LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_WRITER_H_

#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "server/http/send_queue.h"

namespace lockstep::server {

class JsonWriter {
 public:
  // The response is the first `bytes` bytes of `input`, which must outlive this object.
  // Requires: it is a valid message of `type`, in which the elements of each repeated field are adjacent.
  JsonWriter(const google::protobuf::Descriptor& type, SendQueue& input, size_t bytes)
      : type_(type), input_(input), bytes_(bytes) {}

  // Appends the next part to `text`, until that has about `bytes_max` bytes. Returns true if more parts follow.
  bool Write(size_t bytes_max, std::string& text);

 private:
  // An Object is a message whose closing brace has not been written.
  struct Object {
    const google::protobuf::Descriptor* type;
    size_t end;
    const google::protobuf::FieldDescriptor* last_field = nullptr;
  };

  const std::string& Take(size_t bytes);
  uint64_t TakeVarint();
  void WriteField(std::string& text);
  void SkipField(uint64_t tag);
  void WriteValue(const google::protobuf::FieldDescriptor& field, std::string& text);
  void WriteBase64(std::string& text);

  const google::protobuf::Descriptor& type_;
  SendQueue& input_;
  SendQueue taken_back_;  // Holds a short response that the protobuf library could not convert.
  const size_t bytes_;
  size_t position_ = 0;
  std::vector<Object> objects_;
  size_t base64_bytes_ = 0;  // This much of a bytes field remains to be written.
  std::string taken_;
  std::string encoded_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_WRITER_H_
