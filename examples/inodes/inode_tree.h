// InodeTree implements the path operations of a small distributed file system's master, on any InodeStore.
#ifndef LOCKSTEP_EXAMPLES_INODES_INODE_TREE_H_
#define LOCKSTEP_EXAMPLES_INODES_INODE_TREE_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "examples/inodes/inode_store.h"

namespace inodes {

// Paths begin with "/". A failed call changes nothing. Errors: InvalidArgument for a malformed path; NotFound if a
// component is missing; AlreadyExists; FailedPrecondition for a directory where a file is expected, or the reverse.
class InodeTree {
 public:
  // `store` must outlive this object.
  explicit InodeTree(InodeStore& store) : store_(store) {}

  absl::StatusOr<InodeId> Create(std::string_view path) { return Add(path, false); }
  absl::StatusOr<InodeId> MakeDirectory(std::string_view path) { return Add(path, true); }
  // Creates a file for each of `names` in an existing directory, or none on failure. Inode ids are assigned in the
  // order of `names`. A name that ends in "/" creates a directory instead.
  absl::Status CreateMany(std::string_view directory, const std::vector<std::string_view>& names);
  // Moves a file, or a directory with its contents. The target must not exist.
  absl::Status Rename(std::string_view from, std::string_view to);
  // Deletes a file or an empty directory.
  absl::Status Delete(std::string_view path);

  // Returns the names in a directory. The names of directories end in "/".
  absl::StatusOr<std::vector<std::string>> List(std::string_view path) const;
  absl::StatusOr<Entry> Find(std::string_view path) const;
  // Prefetches the paths for which Find is about to be called.
  void Expect(const std::vector<std::string_view>& paths) const;
  absl::StatusOr<std::string> PathOf(InodeId id) const;

 private:
  using Edge = InodeStore::Edge;

  absl::StatusOr<InodeId> FindDirectory(std::string_view path) const;
  // Returns the edge (parent, name) for the last component of `path`. The edge need not exist.
  absl::StatusOr<Edge> FindEdge(std::string_view path) const;
  bool IsEmpty(InodeId directory) const;
  absl::StatusOr<InodeId> Add(std::string_view path, bool is_directory);

  InodeStore& store_;
};

}  // namespace inodes

#endif  // LOCKSTEP_EXAMPLES_INODES_INODE_TREE_H_
