// Versions: all that memory keeps of one key, in eight bytes as long as there is only one version.
//
// A version is one block: its numbers, then the bytes of key and value. A key that has changed since the compaction has
// a list of them, oldest first, searched by halves, so that a busy key's past costs no more than others'.
#ifndef LOCKSTEP_KVSM_MEMORY_VERSIONS_H_
#define LOCKSTEP_KVSM_MEMORY_VERSIONS_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "kvsm/engine.h"

namespace lockstep::kvsm {

// Numbers that go without saying take no space: most versions have no lease, and many are the first of their key.
struct Version {
  Revision mod_revision;
  uint32_t sub;
  uint32_t key_bytes;
  uint32_t value_bytes;
  bool is_deletion;
  bool has_origin;  // Else it is version 1, created at mod_revision; or a deletion, where both are 0.
  bool has_lease;
  // There follow, as far as it has them: create_revision and version; the lease. Then the bytes of key and value.

  std::string_view key() const { return {reinterpret_cast<const char*>(numbers() + number_count()), key_bytes}; }
  std::string_view value() const { return {key().data() + key_bytes, value_bytes}; }
  VersionView view() const {
    const int64_t lease = has_lease ? numbers()[number_count() - 1] : 0;
    if (has_origin) return {key(), value(), numbers()[0], mod_revision, numbers()[1], lease, sub};
    return {key(), value(), is_deletion ? 0 : mod_revision, mod_revision, is_deletion ? 0 : 1, lease, sub};
  }

  static Version* Make(const VersionView& view);
  static void Free(Version* version);

 private:
  const int64_t* numbers() const { return reinterpret_cast<const int64_t*>(this + 1); }
  size_t number_count() const { return (has_origin ? 2 : 0) + (has_lease ? 1 : 0); }
};
static_assert(sizeof(Version) == 24);

class Versions {
 public:
  Versions() = default;
  explicit Versions(Version* only) : word_(reinterpret_cast<uintptr_t>(only)) {}

  std::string_view key() const { return newest()->key(); }
  Version* newest() const { return is_list() ? list()->items.back() : only(); }
  Version* oldest() const { return is_list() ? list()->items[list()->first] : only(); }
  size_t size() const { return is_list() ? list()->items.size() - list()->first : (word_ == 0 ? 0 : 1); }
  // The newest of those up to `at`; null if there is none.
  const Version* At(Revision at) const;
  bool is_there() const { return !newest()->is_deletion; }

  // What is read, one after the other, to find the newest version: each place is written in the one before.
  static constexpr int kSteps = 3;
  const void* PlaceOf(int step) const {
    if (step == 0 || !is_list()) return reinterpret_cast<const void*>(word_ & ~kListBit);
    return step == 1 ? static_cast<const void*>(&list()->items.back()) : newest();
  }

  void Add(Version* newest);
  // Frees the oldest. Requires: there is one.
  void DropOldest();
  void FreeAll();

 private:
  struct List {
    std::vector<Version*> items;
    size_t first = 0;  // Those before are gone.
  };
  static constexpr uintptr_t kListBit = 1;

  bool is_list() const { return (word_ & kListBit) != 0; }
  List* list() const { return reinterpret_cast<List*>(word_ & ~kListBit); }
  Version* only() const { return reinterpret_cast<Version*>(word_); }

  uintptr_t word_ = 0;  // A version, or a list with kListBit set.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_MEMORY_VERSIONS_H_
