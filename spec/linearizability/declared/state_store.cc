#include "spec/linearizability/declared/state_store.h"

namespace lockstep::linearizability::declared {
namespace {

// These are estimates of the memory per element, including the containers' overhead and spare capacity.
constexpr size_t kNodeBytes = 96;
constexpr size_t kEntryBytes = 96;

size_t BytesOf(const Scalar& value) {
  const auto* text = std::get_if<std::string>(&value);
  return sizeof(Scalar) + (text == nullptr ? 0 : text->size());
}

}  // namespace

const Scalar* StateStore::Find(StateId state, const Slot& slot) const {
  const auto known = slots_.find(slot);
  if (known == slots_.end()) return nullptr;
  for (uint32_t path = known->second; path > 1; path >>= 1) state = nodes_[state][path & 1];
  return values_[nodes_[state][2]];
}

StateId StateStore::With(StateId state, const Slot& slot, const Scalar* value) {
  const auto [path, is_new_slot] = slots_.try_emplace(slot, static_cast<uint32_t>(slots_.size() + 1));
  if (is_new_slot) {
    bytes_ += kEntryBytes;
    for (const Scalar& index : slot.second) bytes_ += BytesOf(index);
  }
  if (value == nullptr) return Replace(state, path->second, 0);
  const auto [number, is_new_value] = value_numbers_.try_emplace(*value, static_cast<uint32_t>(values_.size()));
  if (is_new_value) {
    values_.push_back(&number->first);
    bytes_ += kEntryBytes + BytesOf(*value);
  }
  return Replace(state, path->second, number->second);
}

StateId StateStore::Replace(StateId tree, uint32_t path, uint32_t value) {
  Node node = nodes_[tree];
  if (path == 1) {
    node[2] = value;
  } else {
    node[path & 1] = Replace(node[path & 1], path >> 1, value);
  }
  const auto [number, is_new] = node_numbers_.try_emplace(node, static_cast<StateId>(nodes_.size()));
  if (is_new) {
    nodes_.push_back(node);
    bytes_ += kNodeBytes;
  }
  return number->second;
}

}  // namespace lockstep::linearizability::declared
