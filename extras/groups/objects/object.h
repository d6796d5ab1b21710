// Object is a shared handle to the immutable description of one object, which any thread may read. A replica keeps
// millions of them in memory, so each takes a single allocation.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "extras/groups/objects/object_format.h"
#include "runtime/data_store.h"

namespace lockstep::runtime::objects {

// A Chunk is a contiguous part of an object. Its data is the last `length` bytes of the logged command that
// `entry` refers to. The reference is the same on every replica.
struct Chunk {
  DataReference entry;
  uint64_t offset = 0;  // The chunk begins at this position within the object.
  uint32_t length = 0;
  uint32_t crc32c = 0;  // Holds the checksum of the chunk's data, as computed by the writing client.

  uint64_t end() const { return offset + length; }
};

class Object {
 public:
  Object(std::nullptr_t = nullptr) {}  // NOLINT(google-explicit-constructor)
  // `chunks` cover the object in ascending order of offset.
  Object(const ObjectInfo& info, std::span<const Chunk> chunks);
  Object(const Object& other) : head_(other.head_) {
    if (head_ != nullptr) ++head_->owners;
  }
  Object(Object&& other) noexcept : head_(std::exchange(other.head_, nullptr)) {}
  Object& operator=(Object other) noexcept {
    std::swap(head_, other.head_);
    return *this;
  }
  ~Object() {
    if (head_ != nullptr) Release();
  }

  bool operator==(std::nullptr_t) const { return head_ == nullptr; }

  // The following methods require that the handle is not null.
  std::span<const Chunk> chunks() const { return {reinterpret_cast<const Chunk*>(head_ + 1), head_->chunks}; }
  std::string_view key() const {
    return {reinterpret_cast<const char*>(chunks().data() + head_->chunks), head_->key_bytes};
  }
  uint64_t version() const { return head_->version; }
  uint64_t length() const { return head_->chunks == 0 ? 0 : chunks().back().end(); }
  uint32_t crc32c() const { return head_->crc32c; }
  ObjectInfo info() const { return {std::string(key()), version(), length(), crc32c()}; }

 private:
  // The chunks and the key follow the Head in the same allocation.
  struct Head {
    uint64_t version;
    uint32_t crc32c;
    uint32_t chunks;
    uint32_t key_bytes;
    std::atomic<uint32_t> owners;
  };

  void Release();

  Head* head_ = nullptr;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_H_
