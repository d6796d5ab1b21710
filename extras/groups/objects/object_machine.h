// ObjectMachine is the StateMachine of an object group. It runs inside a SessionMachine, on the scheduler's thread, and
// connects the replicated ObjectState with this replica's copy of the data.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_MACHINE_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_MACHINE_H_

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "extras/groups/objects/chunk_pins.h"
#include "extras/groups/objects/object_reader.h"
#include "extras/groups/objects/object_state.h"
#include "extras/groups/objects/pack_label.h"
#include "extras/groups/objects/replica_host.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime::objects {

class ObjectMachine final : public StateMachine {
 public:
  // All arguments must outlive this object. `restored` runs whenever a snapshot has replaced the ObjectState.
  ObjectMachine(const ReplicaHost& host, DataStore& store, ChunkPins& pins, PackLabel& label, ObjectReader& reader,
                std::function<void()> restored)
      : host_(host), store_(store), pins_(pins), label_(label), reader_(reader), on_restored_(std::move(restored)) {}

  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override;
  bool StartLookup(std::string_view query, const LookupDone& done) override;
  // Answers synchronously the queries that StartLookup does not handle in the background.
  absl::StatusOr<std::string> Lookup(std::string_view query) override;
  std::unique_ptr<SnapshotSource> Freeze() override { return state_.Freeze(); }
  absl::Status Restore(SnapshotSource& source) override;
  void OnRestored() override;
  DataStore* data() override { return &store_; }
  bool snapshots_are_complete() const override { return false; }

  // Returns the ObjectState. It may be called even during a Restore, because the restored state is swapped in only
  // by OnRestored.
  const ObjectState& state() const { return state_; }
  ObjectTable::Frozen FreezeObjects() { return state_.FreezeObjects(); }

 private:
  // Returns the object that a Stat or Read query names, or the error to reply with.
  absl::StatusOr<ObjectTable::Row> Resolve(const ObjectRequest& query) const;

  const ReplicaHost& host_;
  DataStore& store_;
  ChunkPins& pins_;
  PackLabel& label_;
  ObjectReader& reader_;
  const std::function<void()> on_restored_;
  ObjectState state_;
  ObjectState restored_;
};

// Returns the log entries that a snapshot refers to, in ascending order. The snapshot must be that of a
// SessionMachine that wraps an ObjectMachine. It blocks.
absl::StatusOr<std::vector<DataReference>> ListSnapshotEntries(SnapshotSource& source);

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_MACHINE_H_
