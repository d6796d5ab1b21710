// InodeMachine is the inode tree as a replicated state machine. Changes are commands, and reads are queries.
//
//     command                              query               reply to the query
//     create PATH                          PATH                the names in that directory, one per line
//     mkdir PATH                           stat PATH\nPATH...  a line per path: "file 3", "directory 2", or an error
//     delete PATH                          path 3              the path of inode 3
//     rename PATH\nPATH
//     createmany PATH\nNAME\nNAME/...      (creates all names in PATH or none; a name that ends in "/" is a directory)
//
// The reply to a command is empty on success, and an error message otherwise.
#ifndef LOCKSTEP_EXAMPLES_INODES_INODE_MACHINE_H_
#define LOCKSTEP_EXAMPLES_INODES_INODE_MACHINE_H_

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "examples/inodes/inode_store.h"
#include "examples/inodes/inode_tree.h"
#include "examples/inodes/memory_store.h"
#include "lockstep/node.h"

namespace inodes {

class InodeMachine final : public lockstep::StateMachine {
 public:
  explicit InodeMachine(std::unique_ptr<InodeStore> store = std::make_unique<MemoryStore>())
      : store_(std::move(store)) {}

  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    for (const auto& command : commands) replies.emplace_back(Do(command.bytes).message());
    store_->EndBatch();
  }
  void ExpectLookups(std::span<const std::string> questions) override;
  absl::StatusOr<std::string> Lookup(std::string_view question) override;
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override { return store_->Freeze(); }
  absl::Status Restore(lockstep::SnapshotSource& source) override { return store_->Restore(source); }
  lockstep::DurableMachine* durable() override { return store_->durable(); }

 private:
  absl::Status Do(std::string_view command);

  const std::unique_ptr<InodeStore> store_;
  InodeTree tree_{*store_};
};

}  // namespace inodes

#endif  // LOCKSTEP_EXAMPLES_INODES_INODE_MACHINE_H_
