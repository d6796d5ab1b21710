#include "server/etcd/gateway/json_writer.h"

#include <google/protobuf/wire_format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "server/etcd/gateway/json_messages.h"

namespace lockstep::server {

using google::protobuf::FieldDescriptor;

bool JsonWriter::Write(size_t bytes_max, std::string& text) {
  if (objects_.empty()) {
    // The protobuf library converts short, shallow responses, because it also puts their fields into the usual order.
    constexpr size_t kWholeBytesMax = 64 << 10;
    if (bytes_ <= kWholeBytesMax) {
      if (const std::optional<std::string> json = MessageToJson(type_, Take(bytes_)); json.has_value()) {
        text += *json;
        return false;
      }
      taken_back_.Append(taken_);
      position_ = 0;
    }
    objects_.push_back({&type_, bytes_});
    text += '{';
  }
  while (!objects_.empty() && text.size() < bytes_max) {
    if (base64_bytes_ > 0) {
      WriteBase64(text);
    } else if (position_ < objects_.back().end) {
      WriteField(text);
    } else {
      const FieldDescriptor* const last = objects_.back().last_field;
      text += last != nullptr && last->is_repeated() ? "]}" : "}";
      objects_.pop_back();
    }
  }
  return !objects_.empty();
}

const std::string& JsonWriter::Take(size_t bytes) {
  LOCKSTEP_CHECK(bytes <= bytes_ - position_);
  taken_.resize(bytes);
  position_ += (taken_back_.empty() ? input_ : taken_back_).Read(taken_.data(), bytes);
  return taken_;
}

uint64_t JsonWriter::TakeVarint() {
  uint64_t number = 0;
  for (int shift = 0; shift < 64; shift += 7) {
    const auto byte = static_cast<uint8_t>(Take(1).front());
    number |= uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) break;
  }
  return number;
}

void JsonWriter::WriteField(std::string& text) {
  Object& object = objects_.back();
  const uint64_t tag = TakeVarint();
  const FieldDescriptor* const field = object.type->FindFieldByNumber(static_cast<int>(tag >> 3));
  using google::protobuf::internal::WireFormat;
  if (field == nullptr || tag != WireFormat::MakeTag(field)) return SkipField(tag);
  const FieldDescriptor* const last = std::exchange(object.last_field, field);
  if (last != nullptr) text += last != field && last->is_repeated() ? "]," : ",";
  if (last != field || !field->is_repeated())
    absl::StrAppend(&text, "\"", field->name(), field->is_repeated() ? "\":[" : "\":");
  WriteValue(*field, text);
}

// A message that a client has stored, such as a permission, can have unknown fields. JSON has no form for them.
void JsonWriter::SkipField(uint64_t tag) {
  using Wire = google::protobuf::internal::WireFormatLite;
  for (int depth = 0;; tag = TakeVarint()) {
    const Wire::WireType type = Wire::GetTagWireType(static_cast<uint32_t>(tag));
    if (type == Wire::WIRETYPE_VARINT) TakeVarint();
    if (type == Wire::WIRETYPE_FIXED32) Take(4);
    if (type == Wire::WIRETYPE_FIXED64) Take(8);
    if (type == Wire::WIRETYPE_LENGTH_DELIMITED) Take(TakeVarint());
    if (type == Wire::WIRETYPE_START_GROUP) ++depth;
    if (type == Wire::WIRETYPE_END_GROUP) --depth;
    if (depth == 0) return;
  }
}

// etcd's responses have only the types below. Each of them starts with a varint, which is the value or its size.
void JsonWriter::WriteValue(const FieldDescriptor& field, std::string& text) {
  const uint64_t number = TakeVarint();
  switch (field.type()) {
    case FieldDescriptor::TYPE_MESSAGE:
      objects_.push_back({field.message_type(), position_ + number});
      return absl::StrAppend(&text, "{");
    case FieldDescriptor::TYPE_BYTES:
      base64_bytes_ = number;
      text += '"';
      return WriteBase64(text);
    case FieldDescriptor::TYPE_STRING:
      return absl::StrAppend(&text, JsonString(Take(number)));
    case FieldDescriptor::TYPE_BOOL:
      return absl::StrAppend(&text, number != 0 ? "true" : "false");
    case FieldDescriptor::TYPE_INT64:
      return absl::StrAppend(&text, "\"", static_cast<int64_t>(number), "\"");
    case FieldDescriptor::TYPE_UINT64:
      return absl::StrAppend(&text, "\"", number, "\"");
    case FieldDescriptor::TYPE_ENUM:
      if (const auto* const value = field.enum_type()->FindValueByNumber(static_cast<int>(number))) {
        return absl::StrAppend(&text, "\"", value->name(), "\"");
      }
      return absl::StrAppend(&text, static_cast<int>(number));
    default:
      LOCKSTEP_CHECK(field.type() == FieldDescriptor::TYPE_UINT32);
      return absl::StrAppend(&text, number);
  }
}

void JsonWriter::WriteBase64(std::string& text) {
  constexpr size_t kStepBytes = 3 << 10;  // A multiple of three needs no padding.
  const size_t bytes = std::min(base64_bytes_, kStepBytes);
  absl::Base64Escape(Take(bytes), &encoded_);
  text += encoded_;
  base64_bytes_ -= bytes;
  if (base64_bytes_ == 0) text += '"';
}

}  // namespace lockstep::server
