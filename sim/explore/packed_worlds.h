// Worlds that wait to be expanded, packed tightly: some 20 bytes each.
#ifndef LOCKSTEP_SIM_EXPLORE_PACKED_WORLDS_H_
#define LOCKSTEP_SIM_EXPLORE_PACKED_WORLDS_H_

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "base/varint.h"
#include "sim/explore/bytes.h"
#include "sim/explore/space.h"

namespace lockstep::sim::explore {

// Worlds that one thread packs and one unpacks, the oldest first. Numbers take as many bytes as they need, seven bits
// in each; of messages, which ascend, only the differences are kept.
class PackedWorlds {
 public:
  void Push(const World& world) {
    if (bytes_.empty()) bytes_.reserve(kFullBytes + 1024);
    for (const uint32_t process : world.processes) Put(process);
    Put(world.ghost);
    uint32_t which = 0;  // Budgets that are in use.
    for (size_t i = 0; i < world.used.size(); ++i) which |= uint32_t{world.used[i] != 0} << i;
    Put(which);
    for (const uint8_t used : world.used) {
      if (used != 0) bytes_.push_back(used);
    }
    Put(static_cast<uint32_t>(world.messages.size()));
    uint32_t previous = 0;
    for (const uint32_t message : world.messages) Put(message - std::exchange(previous, message));
    ++size_;
  }

  // Requires: there is one.
  void Pop(World& world) {
    for (uint32_t& process : world.processes) process = Get();
    world.ghost = Get();
    const uint32_t which = Get();
    for (size_t i = 0; i < world.used.size(); ++i) world.used[i] = (which >> i & 1) != 0 ? bytes_[at_++] : 0;
    world.messages.resize(Get());
    uint32_t previous = 0;
    for (uint32_t& message : world.messages) message = previous += Get();
    --size_;
  }

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // Whether others should have what there is.
  bool full() const { return bytes_.size() >= kFullBytes; }
  void ShrinkToFit() { bytes_.shrink_to_fit(); }

  void Save(Writer& writer) const {
    writer.Put(size_);
    writer.Put(bytes_.size() - at_);
    uint64_t word = 0;
    for (size_t i = at_; i < bytes_.size(); ++i) {
      word = word << 8 | bytes_[i];
      if ((i - at_) % 8 == 7 || i + 1 == bytes_.size()) writer.Put(std::exchange(word, 0));
    }
  }
  void Restore(Reader& reader) {
    size_ = reader.Get();
    const uint64_t count = reader.Get();
    for (uint64_t i = 0; i < count && reader.ok(); i += 8) {
      const uint64_t word = reader.Get();
      const uint64_t here = count - i < 8 ? count - i : 8;
      for (uint64_t j = here; j-- > 0;) bytes_.push_back(static_cast<uint8_t>(word >> 8 * j));
    }
  }

 private:
  static constexpr size_t kFullBytes = size_t{1} << 16;

  void Put(uint32_t number) { AppendVarint(bytes_, number); }
  uint32_t Get() {
    uint32_t number = 0;
    for (int shift = 0;; shift += 7) {
      const uint8_t byte = bytes_[at_++];
      number |= uint32_t{byte & 0x7fu} << shift;
      if ((byte & 0x80) == 0) return number;
    }
  }

  std::vector<uint8_t> bytes_;
  size_t at_ = 0;  // Worlds before this byte are gone.
  size_t size_ = 0;
};

// What all threads take from and give to. Not thread-safe.
class WaitingWorlds {
 public:
  void Push(PackedWorlds worlds) {
    if (worlds.empty()) return;
    size_ += worlds.size();
    all_.push_back(std::move(worlds));
  }
  bool PopOldest(PackedWorlds& worlds) {
    if (all_.empty()) return false;
    worlds = std::move(all_.front());
    all_.pop_front();
    size_ -= worlds.size();
    return true;
  }
  bool PopNewest(PackedWorlds& worlds) {
    if (all_.empty()) return false;
    worlds = std::move(all_.back());
    all_.pop_back();
    size_ -= worlds.size();
    return true;
  }

  uint64_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  void Save(Writer& writer) const {
    writer.Put(all_.size());
    for (const PackedWorlds& worlds : all_) worlds.Save(writer);
  }
  void Restore(Reader& reader) {
    for (uint64_t n = reader.Get(); n > 0 && reader.ok(); --n) {
      PackedWorlds worlds;
      worlds.Restore(reader);
      Push(std::move(worlds));
    }
  }

 private:
  std::deque<PackedWorlds> all_;
  uint64_t size_ = 0;
};

}  // namespace lockstep::sim::explore

#endif  // LOCKSTEP_SIM_EXPLORE_PACKED_WORLDS_H_
