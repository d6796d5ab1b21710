// BboltTree: writes a bucket of a bbolt file from front to back, without having it in memory.
//
// Whatever refers to a page comes before it in the file, and a page's number is its place. So all entries are said
// twice: first how long they are, which determines every page, then what they are.
//
//     tree.Plan(key, value.size()) ...    next = tree.Place(first)    tree.Write(key, value, file) ...
//     tree.Finish(file) ...               a file: BboltHeaders, then the pages of the root's tree and of each bucket
#ifndef LOCKSTEP_SERVER_ETCD_FILES_BBOLT_WRITER_H_
#define LOCKSTEP_SERVER_ETCD_FILES_BBOLT_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::runtime {

inline constexpr size_t kBboltPageBytes = 4096;
inline constexpr uint64_t kBboltFirstPage = 3;  // Behind the headers and the empty list of free pages.

// The pages before kBboltFirstPage of a file with so many pages, whose buckets are in the tree with this root.
std::string BboltHeaders(uint64_t root, uint64_t pages);
// What the root's tree says of a bucket: the root of its tree; 0: it is empty.
std::string BboltBucket(uint64_t root);

class BboltTree {
 public:
  // `of_buckets`: it is the root's.
  explicit BboltTree(bool of_buckets = false) : of_buckets_(of_buckets) {}

  // The next entry. Requires: keys ascend.
  void Plan(std::string_view key, size_t value_bytes);
  // All are planned: they get the pages from `first` on. Returns the first page behind them.
  uint64_t Place(uint64_t first);
  // 0: it has no entries, and no pages.
  uint64_t root() const { return root_; }

  // The next entry, as it was planned. Appends to `file` what is complete.
  void Write(std::string_view key, std::string_view value, std::string& file);
  // All are written: appends some of what is left. False: that was all.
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
  using Level = std::deque<Child>;  // Its pages, with what each begins with.

  // Whether a leaf with `entries` of `bytes` together is full before another of `more`.
  static bool IsFull(size_t entries, size_t bytes, size_t more);
  // Where the branch ends whose first child is `begin`; adds up what its keys take.
  static size_t BranchEnd(const Level& children, size_t begin, size_t& key_bytes);
  void EndLeaf(std::string& file);
  void AppendBranch(const Level& children, uint64_t page, size_t begin, size_t end, std::string& file) const;

  const bool of_buckets_;
  std::vector<Level> levels_;        // The leaves first, the root last.
  std::deque<uint32_t> leaf_pages_;  // How many each takes, until they are placed.
  size_t entries_ = 0;               // Of the leaf under way,
  size_t bytes_ = 0;                 // and their keys and values.
  uint64_t root_ = 0;

  size_t leaf_ = 0;  // The next one that is written.
  std::vector<Sizes> sizes_;
  std::string data_;
  size_t level_ = 1;  // The next branch that is written,
  size_t branch_ = 0;
  size_t child_ = 0;  // and its first child.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_FILES_BBOLT_WRITER_H_
