// BboltTree writes one bucket of a bbolt file sequentially, without holding the bucket in memory.
//
// The headers and the root tree come first in the file and refer to later pages by position, so the layout must be
// known before writing starts. The caller therefore passes all entries twice: first their sizes, which determine every
// page, and then their contents.
//
//     1. Call Plan for each entry, with its key and the size of its value.
//     2. Call Place with the tree's first page number. It returns the first page number for the next tree.
//     3. Call Write for each entry, in the same order.
//     4. Call Finish until it returns false.
//
// A complete file consists of BboltHeaders, the pages of the root tree, and then the pages of each bucket.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_BBOLT_WRITER_H_
#define LOCKSTEP_SERVER_ETCD_FILES_BBOLT_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::server {

inline constexpr size_t kBboltPageBytes = 4096;
inline constexpr uint64_t kBboltFirstPage = 3;  // Pages 0 to 2 are the two meta pages and the empty free list.

// Returns the contents of the pages before kBboltFirstPage: the two meta pages and the free list. The file has `pages`
// pages in total, and its root tree starts at page `root`.
std::string BboltHeaders(uint64_t root, uint64_t pages);
// Returns the value of a bucket's entry in the root tree. `root` is the bucket's root page, or 0 if it is empty.
std::string BboltBucket(uint64_t root);

class BboltTree {
 public:
  // `of_buckets` is true for the root tree, whose entries are buckets.
  explicit BboltTree(bool of_buckets = false) : of_buckets_(of_buckets) {}

  // Adds the next entry to the layout. Requires: keys ascend.
  void Plan(std::string_view key, size_t value_bytes);
  // Assigns page numbers from `first` on, and returns the first unused one. Requires: Plan has been called for every
  // entry.
  uint64_t Place(uint64_t first);
  // Returns the root page, or 0 if the tree has no entries and therefore no pages.
  uint64_t root() const { return root_; }

  // Writes the next entry, whose key and value size must be those passed to Plan. Appends completed pages to `file`.
  void Write(std::string_view key, std::string_view value, std::string& file);
  // Appends the next B+tree node that has not been written yet to `file`. After the last Write, call it until it
  // returns false.
  bool Finish(std::string& file);

 private:
  struct Child {
    std::string first_key;
    uint64_t page = 0;
  };
  struct Sizes {
    uint32_t key = 0;
    uint32_t value = 0;
  };
  using Level = std::deque<Child>;  // A Level lists the nodes at one depth of the tree, each with its first key.

  // Returns true if a leaf that holds `entries` entries of `bytes` bytes in total has no room for `more` bytes.
  static bool IsFull(size_t entries, size_t bytes, size_t more);
  // Groups the children from index `begin` on into one branch node, and returns the index after its last child. Sets
  // `key_bytes` to the total size of the keys of those children.
  static size_t BranchEnd(const Level& children, size_t begin, size_t& key_bytes);
  void EndLeaf(std::string& file);
  void AppendBranch(const Level& children, uint64_t page, size_t begin, size_t end, std::string& file) const;

  const bool of_buckets_;
  std::vector<Level> levels_;  // The leaves come first, and the root last.
  // Holds the page count of each leaf. Plan fills it, and Place uses and then empties it.
  std::deque<uint32_t> leaf_pages_;
  size_t entries_ = 0;  // Counts the entries in the leaf that is being planned.
  size_t bytes_ = 0;    // Sums the sizes of the keys and values in the leaf that is being planned.
  uint64_t root_ = 0;

  size_t leaf_ = 0;  // Holds the index of the next leaf to write.
  std::vector<Sizes> sizes_;
  std::string data_;
  size_t level_ = 1;  // Holds the level of the next branch to write.
  size_t branch_ = 0;
  size_t child_ = 0;  // Holds the index of the first child of the next branch to write.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_FILES_BBOLT_WRITER_H_
