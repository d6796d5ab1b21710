#include "kvsm/znodes/node.h"

#include <algorithm>
#include <cstring>
#include <new>

#include "kvsm/znodes/path.h"

namespace lockstep::znodes {
namespace {

constexpr size_t kInlineBytesMax = 128;

}  // namespace

Node::Pointer Node::New(std::string_view path, NodeKind kind, std::optional<std::string_view> data) {
  const size_t size = data.has_value() ? data->size() : 0;
  const size_t inline_bytes = std::max(sizeof(char*), size <= kInlineBytesMax ? size : 0);
  Pointer node(new (::operator new(sizeof(Node) + path.size() + inline_bytes)) Node());
  node->path_size_ = static_cast<uint32_t>(path.size());
  node->depth_ = DepthOf(path);
  node->inline_bytes_ = static_cast<uint8_t>(inline_bytes);
  node->kind_ = kind;
  std::ranges::copy(path, node->tail());
  node->SetData(data);
  return node;
}

void Node::Deleter::operator()(Node* node) const {
  if (!node->is_data_inline()) delete[] node->heap_data();
  node->~Node();
  ::operator delete(node);
}

char* Node::heap_data() const {
  char* pointer = nullptr;
  std::memcpy(&pointer, tail() + path_size_, sizeof pointer);
  return pointer;
}

std::optional<std::string_view> Node::data() const {
  if (is_data_null_) return std::nullopt;
  return std::string_view(is_data_inline() ? tail() + path_size_ : heap_data(), data_size_);
}

void Node::SetData(std::optional<std::string_view> data) {
  const std::string_view bytes = data.value_or(std::string_view());
  is_data_null_ = !data.has_value();
  if (bytes.size() != data_size_) {
    char* const pointer = bytes.size() > inline_bytes_ ? new char[bytes.size()] : nullptr;
    if (!is_data_inline()) delete[] heap_data();
    std::memcpy(tail() + path_size_, &pointer, sizeof pointer);
    data_size_ = static_cast<uint32_t>(bytes.size());
  }
  std::copy(bytes.begin(), bytes.end(), is_data_inline() ? tail() + path_size_ : heap_data());
}

Stat Node::stat() const {
  // The cversion counts both creations and deletions of children. The number of deletions is not stored: it is the
  // number of children ever created minus the number that exist now.
  const int32_t children_deleted = WrappingAdd(children_created(), -child_count());
  return {.czxid = czxid,
          .mzxid = mzxid,
          .ctime = ctime,
          .mtime = mtime,
          .version = version,
          .cversion = WrappingAdd(children_created(), children_deleted),
          .aversion = aversion,
          .ephemeral_owner = kind_ == NodeKind::kEphemeral ? session_or_ttl : 0,
          .data_length = static_cast<int32_t>(data_size_),
          .child_count = child_count(),
          .pzxid = branch == nullptr ? czxid : branch->pzxid};
}

}  // namespace lockstep::znodes
