// Protobuf's JSON parser stops at a fixed depth. A transaction that reaches beyond it is therefore converted by itself,
// and passed to the parser as a field of type `bytes`, which has the same wire format as a message.
#include "server/etcd/gateway/json_reader.h"

#include <google/protobuf/type.pb.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvsm/parse.h"
#include "runtime/protos/descriptors.h"

namespace lockstep::server {
namespace {

using google::protobuf::util::TypeResolver;

constexpr int kParserDepthMax = 100;
// A transaction is cut out at this depth or below. The margin keeps the cuts few, because each needs a new parser.
constexpr int kCutDepthMin = 50;
constexpr const char* kTxnType = "etcdserverpb.TxnRequest";
constexpr const char* kSerializedTxnField = "serialized request_txn";

// This resolver gives RequestOp a second name for its transaction, under which that is already serialized.
class SerializedTxnResolver final : public TypeResolver {
 public:
  google::protobuf::util::Status ResolveMessageType(const std::string& url, google::protobuf::Type* type) override {
    const auto status = inner_->ResolveMessageType(url, type);
    const auto txn = std::ranges::find(type->fields(), "request_txn", &google::protobuf::Field::name);
    if (txn == type->fields().end()) return status;
    google::protobuf::Field serialized = *txn;
    serialized.set_name(kSerializedTxnField);
    serialized.set_json_name(kSerializedTxnField);
    serialized.set_kind(google::protobuf::Field::TYPE_BYTES);
    serialized.clear_type_url();
    *type->add_fields() = std::move(serialized);
    return status;
  }
  google::protobuf::util::Status ResolveEnumType(const std::string& url, google::protobuf::Enum* type) override {
    return inner_->ResolveEnumType(url, type);
  }

 private:
  const std::unique_ptr<TypeResolver> inner_{
      google::protobuf::util::NewTypeResolverForDescriptorPool("wire", &runtime::WirePool())};
};

// Returns the position of the quote that ends the string at `begin`, or the size of `text`.
size_t EndOfString(std::string_view text, size_t begin) {
  size_t at = begin + 1;
  while (at < text.size() && text[at] != '"') at += text[at] == '\\' ? 2 : 1;
  return std::min(at, text.size());
}

absl::StatusOr<std::string> Convert(const std::string& type, std::string_view json) {
  static auto* const resolver = new SerializedTxnResolver;
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  std::string bytes;
  const auto status =
      google::protobuf::util::JsonToBinaryString(resolver, "wire/" + type, {json.data(), json.size()}, &bytes, options);
  if (!status.ok()) return absl::InvalidArgumentError(status.message().ToString());
  return bytes;
}

// Each level of the recursion removes kCutDepthMin levels of `json`.
absl::StatusOr<std::string> ConvertDeep(const std::string& type, std::string_view json) {
  std::string shallow;
  size_t copied = 0;
  size_t key_begin = 0;
  std::string_view key;
  int depth = 0;
  for (size_t at = 0; at < json.size(); ++at) {
    if (json[at] == '"') {
      key_begin = std::exchange(at, EndOfString(json, at));
      key = json.substr(key_begin + 1, at - key_begin - 1);
    } else if (json[at] == '{' && depth >= kCutDepthMin && (key == "request_txn" || key == "requestTxn") &&
               json.find_first_not_of(": \t\r\n", key_begin + key.size() + 2) == at) {
      const ObjectExtent txn = MeasureObject(json.substr(at));
      if (depth + txn.depth > kParserDepthMax) {
        const absl::StatusOr<std::string> bytes = ConvertDeep(kTxnType, json.substr(at, txn.bytes));
        if (!bytes.ok()) return bytes.status();
        shallow += json.substr(copied, key_begin - copied);
        absl::StrAppend(&shallow, "\"", kSerializedTxnField, "\":\"", absl::Base64Escape(*bytes), "\"");
        copied = at + txn.bytes;
      }
      at += txn.bytes - 1;
      key = {};
    } else if (json[at] == '{' || json[at] == '}') {
      depth += json[at] == '{' ? 1 : -1;
      key = {};
    }
  }
  return Convert(type, shallow.append(json.substr(copied)));
}

}  // namespace

ObjectExtent MeasureObject(std::string_view text) {
  ObjectExtent extent{.bytes = text.size()};
  int depth = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') {
      at = EndOfString(text, at);
    } else if (text[at] == '{') {
      extent.depth = std::max(extent.depth, ++depth);
    } else if (text[at] == '}' && --depth == 0) {
      extent.bytes = at + 1;
      break;
    }
  }
  return extent;
}

absl::StatusOr<std::string> MessageFromJson(const google::protobuf::Descriptor& type, std::string_view json) {
  const int depth = MeasureObject(json).depth;
  if (depth > kvsm::kMessageDepthMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the request nests ", depth, " objects: nest at most ", kvsm::kTxnDepthMax, " transactions"));
  }
  return depth <= kParserDepthMax ? Convert(type.full_name(), json) : ConvertDeep(type.full_name(), json);
}

}  // namespace lockstep::server
