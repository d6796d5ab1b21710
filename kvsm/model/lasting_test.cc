// Compares a state machine on the disk engine with one in memory. After a kill at any point, the next process must
// recover the state of some commit that is no older than the last sync. From there on, both state machines must
// produce the same snapshots (images).
#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "kvsm/disk/database.h"
#include "kvsm/image.h"
#include "kvsm/machine.h"
#include "kvsm/model/tape.h"
#include "kvsm/testing/engines.h"

namespace lockstep::kvsm::model {
namespace {

constexpr std::string_view kAppliedRow = "applied";

std::string WholeImage(const std::shared_ptr<Machine>& machine) {
  Image image(machine);
  std::string bytes;
  for (std::string piece = image.Read(100); !piece.empty(); piece = image.Read(100)) bytes += piece;
  return bytes;
}

// A Process represents one server process, from its start until it is killed. Successive processes share the same
// files.
class Process {
 public:
  explicit Process(const std::shared_ptr<rocksdb::Env>& memory) {
    DiskOptions options = DiskOptionsOfTests(memory);
    options.is_killed = true;
    auto opened = DiskDatabase::Open(options);
    RC_ASSERT(opened.ok());
    database_ = *std::move(opened);
    auto engine = database_->OpenEngine();
    RC_ASSERT(engine.ok());
    if (*engine == nullptr) {
      machine = std::make_shared<Machine>(database_->MakeEngine());
      return;
    }
    auto found = Machine::Open(*std::move(engine));
    RC_ASSERT(found.ok());
    machine = *std::move(found);
    machine->ScanRows(kAppliedRow,
                      [this](std::string_view, std::string_view row) { applied = std::stoul(std::string(row)); });
  }
  void EndTurn() {
    machine->SetRow(kAppliedRow, std::to_string(applied));
    RC_ASSERT(machine->EndTurn().ok());
  }
  void Sync() { RC_ASSERT(database_->Sync()().ok()); }
  // Replaces the state with a restored copy. The old state may be deleted once the new one is durable.
  void Restore(bool syncs) {
    const std::string image = WholeImage(machine);
    ImageReader reader(database_->MakeEngine());
    RC_ASSERT(reader.Take(image).ok());
    auto restored = reader.Finish();
    RC_ASSERT(restored.ok());
    old_.push_back(std::exchange(machine, *std::move(restored)));
    EndTurn();
    if (!syncs) return;
    Sync();
    for (const std::shared_ptr<Machine>& old : std::exchange(old_, {})) {
      while (old->Dismantle(Slice(old->work()))) {
      }
    }
  }

  std::shared_ptr<Machine> machine;
  size_t applied = 0;  // Counts the log commands that have been applied.

 private:
  std::shared_ptr<DiskDatabase> database_;
  std::vector<std::shared_ptr<Machine>> old_;
};

RC_GTEST_PROP(Lasting, AKilledProcessRecoversACommittedBatch, ()) {
  const auto bytes = rc::gen::container<std::vector<uint8_t>>(40, rc::gen::arbitrary<uint8_t>());
  const auto count = *rc::gen::inRange<size_t>(0, 80);
  const auto tapes = *rc::gen::container<std::vector<std::vector<uint8_t>>>(count, bytes);
  const std::shared_ptr<rocksdb::Env> memory = MakeFilesInMemory();
  auto process = std::make_unique<Process>(memory);
  const auto reference = std::make_shared<Machine>(MakeEngine(EngineKind::kMemory));
  std::vector<std::string> log;
  std::vector<std::string> images = {WholeImage(reference)};  // Holds a snapshot of the state after each command.
  size_t ended = 0;                                           // Counts the commands that the engine has committed.
  size_t synced = 0;                                          // Counts the commands that are synced to disk.
  for (const std::vector<uint8_t>& tape_bytes : tapes) {
    Tape tape(tape_bytes);
    log.push_back(tape.Command(reference->revision(), reference->log_millis()));
    std::string expected;
    reference->Apply(log.back(), expected);
    images.push_back(WholeImage(reference));
    const bool syncs_within = tape.Chance(4);
    while (process->applied < log.size()) {
      std::string reply;
      process->machine->work().SetSlice(static_cast<uint64_t>(1 + tape.Draw(20)));
      while (process->machine->ApplySome(log[process->applied], Slice(process->machine->work()), reply)) {
        // Make the writes of a partly applied command durable. Recovery must still ignore them.
        if (syncs_within) process->Sync();
      }
      ++process->applied;
      if (process->applied == log.size()) RC_ASSERT(reply == expected);
    }
    RC_ASSERT(WholeImage(process->machine) == images.back());
    RC_ASSERT(process->machine->bytes() == reference->bytes());
    RC_ASSERT(process->machine->key_count() == reference->key_count());
    if (syncs_within) {
      process->Sync();
      synced = ended;
    }
    if (tape.Chance(3)) continue;
    process->EndTurn();
    ended = process->applied;
    if (tape.Chance(3)) process->machine->Collect(static_cast<size_t>(tape.Draw(20)));
    if (tape.Chance(10)) {
      const bool syncs = tape.Chance(2);
      process->Restore(syncs);
      if (syncs) synced = ended;
      RC_ASSERT(WholeImage(process->machine) == images[ended]);
    }
    if (tape.Chance(3)) {
      process->Sync();
      synced = ended;
    }
    if (!tape.Chance(4)) continue;
    process = nullptr;
    process = std::make_unique<Process>(memory);
    RC_ASSERT(process->applied >= synced && process->applied <= ended);
    RC_ASSERT(WholeImage(process->machine) == images[process->applied]);
    ended = process->applied;
  }
}

}  // namespace
}  // namespace lockstep::kvsm::model
