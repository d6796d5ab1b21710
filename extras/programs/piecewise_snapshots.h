// PiecewiseSnapshots is a node's snapshot store, except that the state machine's Restore gets short reads from it.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_PIECEWISE_SNAPSHOTS_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_PIECEWISE_SNAPSHOTS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/snapshot_store.h"
#include "sim/own/short_reads.h"

namespace lockstep::sim::app {

class PiecewiseSnapshots final : public runtime::SnapshotStore {
 public:
  // `store` outlives the use of this object. `seed` decides the sizes of the pieces.
  PiecewiseSnapshots(runtime::SnapshotStore& store, uint64_t seed) : store_(store), seed_(seed) {}

  absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> OpenCurrent() override {
    auto whole = store_.OpenCurrent();
    if (!whole.ok()) return whole;
    return std::make_unique<Source>(*std::move(whole), seed_++);
  }

  const std::optional<Snapshot>& current() const override { return store_.current(); }
  void Take(LogPosition last_included, const ConfigurationEntry& configuration,
            std::unique_ptr<runtime::SnapshotSource> source, Taken done) override {
    store_.Take(last_included, configuration, std::move(source), std::move(done));
  }
  void StoreChunk(LogPosition last_included, uint64_t offset, const runtime::Payload& chunk,
                  runtime::Completion done) override {
    store_.StoreChunk(last_included, offset, chunk, std::move(done));
  }
  void OpenIncoming(const Snapshot& snapshot, const Opened& done) override { store_.OpenIncoming(snapshot, done); }
  void Install(const Snapshot& snapshot, runtime::Completion done) override {
    store_.Install(snapshot, std::move(done));
  }
  void ReadChunk(LogPosition last_included, uint64_t offset, uint32_t bytes, ChunkRead done) override {
    store_.ReadChunk(last_included, offset, bytes, std::move(done));
  }
  void Retain(const std::vector<LogPosition>& in_use) override { store_.Retain(in_use); }
  void DropBefore(Index index) override { store_.DropBefore(index); }
  absl::Status Bind(const std::function<uint64_t()>& origin) override { return store_.Bind(origin); }
  bool takes_checkpoints() const override { return store_.takes_checkpoints(); }
  Snapshot Offer(LogPosition last_included, const ConfigurationEntry& configuration,
                 std::shared_ptr<const runtime::Checkpoint> checkpoint) override {
    return store_.Offer(last_included, configuration, std::move(checkpoint));
  }
  std::string checkpoint_form() const override { return store_.checkpoint_form(); }

 private:
  class Source final : public runtime::SnapshotSource {
   public:
    Source(std::unique_ptr<runtime::SnapshotSource> whole, uint64_t seed)
        : whole_(std::move(whole)), choices_(Choices::Seeded(seed)), pieces_(*whole_, choices_, absl::OkStatus()) {}

    absl::StatusOr<std::string> Read(size_t bytes_wanted) override { return pieces_.Read(bytes_wanted); }
    const runtime::Checkpoint* checkpoint() const override { return pieces_.checkpoint(); }

   private:
    const std::unique_ptr<runtime::SnapshotSource> whole_;
    Choices choices_;
    ShortReads pieces_;
  };

  runtime::SnapshotStore& store_;
  uint64_t seed_;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_PIECEWISE_SNAPSHOTS_H_
