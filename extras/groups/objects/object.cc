#include "extras/groups/objects/object.h"

#include <memory>
#include <new>
#include <type_traits>

namespace lockstep::runtime::objects {

Object::Object(const ObjectInfo& info, std::span<const Chunk> chunks) {
  static_assert(sizeof(Head) % alignof(Chunk) == 0 && std::is_trivially_destructible_v<Chunk>);
  void* const block = ::operator new(sizeof(Head) + chunks.size_bytes() + info.key.size());
  head_ = new (block)
      Head{info.version, info.crc32c, static_cast<uint32_t>(chunks.size()), static_cast<uint32_t>(info.key.size()), 1};
  Chunk* const end = std::uninitialized_copy(chunks.begin(), chunks.end(), reinterpret_cast<Chunk*>(head_ + 1));
  info.key.copy(reinterpret_cast<char*>(end), info.key.size());
}

void Object::Release() {
  if (--head_->owners == 0) ::operator delete(head_);
}

}  // namespace lockstep::runtime::objects
