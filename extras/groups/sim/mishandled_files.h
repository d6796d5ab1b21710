// MishandledFiles applies an operator's mistake to one server's files, checks what its processes make of them, and
// puts the original files back.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_MISHANDLED_FILES_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_MISHANDLED_FILES_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "extras/groups/sim/context.h"
#include "runtime/memory/memory_files.h"
#include "sim/process/damage.h"

namespace lockstep::sim::multi {

class MishandledFiles {
 public:
  // `context` outlives this object. `stop` ends the server's process when the files are to be put back.
  MishandledFiles(Context& context, uint32_t server, std::function<void()> stop)
      : context_(context), server_(server), stop_(std::move(stop)) {}

  // Lets `make` damage the disk before the next start. Requires: !is_active().
  void Plan(std::function<std::optional<Damage>()> make) { next_damage_ = std::move(make); }
  // Drops the planned and the present damage without changing any file.
  void Forget();

  // Applies the planned damage, or undoes the present one if it has lasted long enough.
  void BeforeStart(runtime::MemoryDisk& disk);
  // These three methods report that a process has opened its GroupSet, started a replica, or begun to remove one.
  void OnOpened();
  void OnReplicaStarted(GroupRecord& group, const State& state, const runtime::MemoryDisk& disk);
  void OnRemoving() { has_removed_ = true; }

  bool is_active() const { return next_damage_ != nullptr || damage_.has_value(); }
  // Returns the files that have ever been put back.
  const std::set<std::string>& put_back() const { return put_back_; }

 private:
  // These methods require that `damage_` is set.
  void ExcuseSnapshots();
  bool HasForeignLabel(const std::string& directory) const;
  void CheckOwnPacks(const GroupRecord& group, NodeId replica, const runtime::MemoryDisk& disk);
  void CheckForeignPacksKept(const runtime::MemoryDisk& disk);

  Context& context_;
  const uint32_t server_;
  const std::function<void()> stop_;
  std::function<std::optional<Damage>()> next_damage_;
  std::optional<Damage> damage_;
  std::vector<std::string> own_files_;  // The disk had these files before `damage_`.
  std::set<std::string> put_back_;
  bool has_removed_ = false;  // A process on this server has begun to remove a replica.
  bool is_own_store_ = true;  // `damage_` has left the number that ties the bulk data to this server's log.
  bool has_opened_ = false;   // A process has opened the files since `damage_`.
  runtime::Timer undo_timer_{context_.tasks};
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_MISHANDLED_FILES_H_
