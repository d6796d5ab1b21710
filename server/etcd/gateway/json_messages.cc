#include "server/etcd/gateway/json_messages.h"

#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>

#include <memory>

#include "absl/strings/str_cat.h"
#include "nlohmann/json.hpp"
#include "server/etcd/gateway/json_reader.h"

namespace lockstep::server {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::Message;
using google::protobuf::MethodDescriptor;

std::unique_ptr<Message> NewMessage(const Descriptor* type) {
  static auto* const factory = new google::protobuf::DynamicMessageFactory;
  return std::unique_ptr<Message>(factory->GetPrototype(type)->New());
}

bool IsBlank(std::string_view text) { return text.find_first_not_of(" \t\r\n") == std::string_view::npos; }

struct HttpCode {
  int status;
  std::string_view text;
};

// Maps a gRPC status code to its HTTP status, as etcd's gateway does. The table is indexed by the gRPC code.
HttpCode HttpCodeOf(RpcCode code) {
  static constexpr HttpCode kCodes[] = {{200, "OK"},
                                        {408, "Request Timeout"},
                                        {500, "Internal Server Error"},
                                        {400, "Bad Request"},
                                        {504, "Gateway Timeout"},
                                        {404, "Not Found"},
                                        {409, "Conflict"},
                                        {403, "Forbidden"},
                                        {429, "Too Many Requests"},
                                        {412, "Precondition Failed"},
                                        {409, "Conflict"},
                                        {400, "Bad Request"},
                                        {501, "Not Implemented"},
                                        {500, "Internal Server Error"},
                                        {503, "Service Unavailable"},
                                        {500, "Internal Server Error"},
                                        {401, "Unauthorized"}};
  return kCodes[static_cast<size_t>(code)];
}

}  // namespace

void RequestBuffer::Push(std::string_view request) {
  bytes_.append(request);
  ends_.push_back(static_cast<uint32_t>(bytes_.size()));
}

std::string_view RequestBuffer::Pop() {
  const size_t begin = next_ == 0 ? 0 : ends_[next_ - 1];
  return std::string_view(bytes_).substr(begin, ends_[next_++] - begin);
}

absl::StatusOr<RequestBuffer> RequestsFromJson(const MethodDescriptor& method, std::string_view text) {
  if (IsBlank(text)) text = "{}";
  RequestBuffer requests;
  do {
    const size_t bytes = MeasureObject(text).bytes;
    const auto request = MessageFromJson(*method.input_type(), text.substr(0, bytes));
    if (!request.ok()) return request.status();
    requests.Push(*request);
    text.remove_prefix(bytes);
  } while (method.client_streaming() && !IsBlank(text));
  return requests;
}

std::optional<std::string> MessageToJson(const Descriptor& type, const std::string& bytes) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  const std::unique_ptr<Message> message = NewMessage(&type);
  std::string json;
  if (!message->ParseFromString(bytes) || !google::protobuf::util::MessageToJsonString(*message, &json, options).ok()) {
    return std::nullopt;
  }
  return json;
}

std::string JsonString(std::string_view text) {
  return nlohmann::json(text).dump(-1, ' ', /*ensure_ascii=*/false, nlohmann::json::error_handler_t::replace);
}

int HttpStatusOf(RpcCode code) { return HttpCodeOf(code).status; }

std::string ErrorJson(const RpcStatus& status) {
  const std::string text = JsonString(status.text);
  return absl::StrCat(R"({"error":)", text, R"(,"message":)", text, R"(,"code":)", static_cast<int>(status.code), "}");
}

std::string StreamErrorJson(const RpcStatus& status) {
  const HttpCode http = HttpCodeOf(status.code);
  return absl::StrCat(R"({"error":{"grpc_code":)", static_cast<int>(status.code), R"(,"http_code":)", http.status,
                      R"(,"message":)", JsonString(status.text), R"(,"http_status":")",
                      absl::string_view(http.text.data(), http.text.size()), R"("}})");
}

}  // namespace lockstep::server
