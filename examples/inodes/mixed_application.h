// MixedApplication simulates a cluster in which some nodes keep their inodes in memory, and others in RocksDB.
#ifndef LOCKSTEP_EXAMPLES_INODES_MIXED_APPLICATION_H_
#define LOCKSTEP_EXAMPLES_INODES_MIXED_APPLICATION_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "examples/inodes/disk_store.h"
#include "examples/inodes/inode_application.h"
#include "lockstep/sim_disk.h"

namespace inodes {

class MixedApplication final : public InodeApplication {
 public:
  absl::StatusOr<std::unique_ptr<lockstep::StateMachine>> MakeDurableMachine(
      const lockstep::sim::ServerDisk& disk) override {
    auto store = DiskStore::Make(lockstep::sim::SimulatedTablesOptions(disk));
    if (!store.ok()) return store.status();
    return std::make_unique<InodeMachine>(*std::move(store));
  }

  // Returns a random client operation, which may be any kind of command or query.
  lockstep::sim::Operation Draw(lockstep::sim::Choices& choices) override {
    using lockstep::sim::Operation;
    switch (choices.Below(8)) {
      case 5: {
        // The random draws are separate statements, because the order within one expression depends on the compiler.
        const std::string names = DrawNames(choices);
        return Operation::Command("createmany " + DrawPath(choices) + "\n" + names);
      }
      case 6:
        return Operation::Question("stat " + DrawPath(choices));
      case 7:
        return Operation::Question(absl::StrCat("path ", 2 + choices.Below(20)));
      default:
        return InodeApplication::Draw(choices);
    }
  }

 private:
  static std::string DrawNames(lockstep::sim::Choices& choices) {
    std::string names;
    do {
      names += static_cast<char>('a' + choices.Below(3));
      names += choices.Below(2) == 0 ? "\n" : "/\n";
    } while (choices.Below(3) != 0);
    return names;
  }
};

}  // namespace inodes

#endif  // LOCKSTEP_EXAMPLES_INODES_MIXED_APPLICATION_H_
