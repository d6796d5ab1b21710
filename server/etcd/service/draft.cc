#include "server/etcd/service/draft.h"

#include <string>

#include "kvsm/fields.h"

namespace lockstep::server {
namespace {

constexpr size_t kFieldHeadBytesMax = 6;

}  // namespace

Draft::Draft(Draft&& other) noexcept
    : charge_(std::move(other.charge_)),
      room_bytes_(other.room_bytes_),
      held_bytes_(std::exchange(other.held_bytes_, 0)),
      dropped_bytes_(std::exchange(other.dropped_bytes_, 0)),
      body_(other.body_.Release()) {}

template <typename AppendToBody>
void Draft::Grow(size_t bytes, AppendToBody append) {
  if (!fits() || body_.size() + bytes > room_bytes_) {
    dropped_bytes_ += bytes;
    return;
  }
  append();
  charge_.Set(body_.size() + held_bytes_);
}

void Draft::Append(std::string_view fields) {
  Grow(fields.size(), [&] { body_.End() += fields; });
}

void Draft::Append(kvsm::Encoded fields) {
  Grow(fields.size(), [&] {
    if (body_.size() > 0) return body_.Append(std::move(fields));
    body_ = std::move(fields);
  });
}

void Draft::Append(const google::protobuf::MessageLite& fields) {
  Grow(fields.ByteSizeLong(), [&] { fields.AppendToString(&body_.End()); });
}

void Draft::AppendField(int number, std::string_view value) {
  Grow(kFieldHeadBytesMax + value.size(), [&] { body_.AppendField(number, value); });
}

void Draft::AppendField(int number, const google::protobuf::MessageLite& value) {
  const size_t bytes = value.ByteSizeLong();
  Grow(kFieldHeadBytesMax + bytes, [&] {
    std::string& end = body_.End();
    kvsm::AppendFieldHead(end, number, bytes);
    value.AppendToString(&end);
  });
}

}  // namespace lockstep::server
