// FileMistakes carries out an operator's mistakes with the files of one stopped member. It decides which of the
// member's failures they explain, and repairs the files as the manual says.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_FILE_MISTAKES_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_FILE_MISTAKES_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "runtime/memory/memory_files.h"
#include "server/sim/member/checks/older_log.h"
#include "server/sim/member/context.h"
#include "sim/process/damage.h"

namespace lockstep::sim::member {

// Turns `disk` into the result of copying it onto `older`, which is an earlier copy of it. The member must start on
// that. Returns false and changes nothing in the cases for which the manual promises only a refusal.
bool CopyOntoOlder(runtime::MemoryDisk& disk, const runtime::MemoryDisk& older);

class FileMistakes {
 public:
  using DamageMaker = std::function<std::optional<Damage>(runtime::MemoryDisk&)>;

  // `context` outlives this object.
  FileMistakes(Context& context, uint32_t server) : context_(context), server_(server) {}

  // Plans to damage the data directory before the next start. After two failed starts the damage is undone. Unless it
  // `must_be_refused`, the member may start, provided that it then keeps every guarantee. OlderLog describes what
  // happens if the damage shortens the log.
  void Plan(DamageMaker make, bool must_be_refused) {
    next_damage_ = std::move(make);
    must_be_refused_ = must_be_refused;
  }
  void CancelPlan() { next_damage_ = nullptr; }
  // Forgets all mistakes, because the disk has been emptied.
  void Clear();
  // Forgets the damage to the disk engine's files, because a start has removed them.
  void ForgetTables() { unopened_tables_.clear(); }

  // Applies the planned damage, if any. Returns true if it has done so, and the log is no older than before.
  bool BeforeStart(runtime::MemoryDisk& disk);
  // Notes that the member has started, and fails the run if it had to refuse.
  void OnStarted();
  // Notes that the member has exited instead. Requires: damage().has_value().
  void OnRefused() { ++failed_starts_; }
  // Returns true if a mistake that an earlier start has accepted explains that the member exits with `why`.
  bool Explain(const absl::Status& why);
  // Returns true if the operator kills `member`'s process now, to put its newest directory back.
  bool EndsOlderLog(const Host& member);
  // Repairs the files that the member has refused. `disk` may be replaced.
  void AfterExit(std::shared_ptr<runtime::MemoryDisk>& disk);

  // Returns the damage that the member has neither accepted nor finally refused, if any.
  const std::optional<Damage>& damage() const { return damage_; }
  bool has_older_log() const { return older_log_.has_value(); }
  bool has_older_roster() const { return has_older_roster_; }

 private:
  void UndoDamage(std::shared_ptr<runtime::MemoryDisk>& disk);

  Context& context_;
  const uint32_t server_;
  DamageMaker next_damage_;
  bool must_be_refused_ = false;
  std::optional<Damage> damage_;
  int failed_starts_ = 0;              // Counts the starts that have failed since `damage_` was applied.
  std::optional<OlderLog> older_log_;  // This is set if `damage_` may have shortened the log.
  // An older roster looks like an older directory to a peer that has seen a later run.
  bool has_older_roster_ = false;
  bool has_refused_roster_ = false;
  // RocksDB checks a table file when it first opens it, so a member may refuse these after its start.
  std::vector<Damage> unopened_tables_;
  bool has_refused_table_ = false;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_FILE_MISTAKES_H_
