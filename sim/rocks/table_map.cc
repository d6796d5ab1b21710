#include "sim/rocks/table_map.h"

#include <string>
#include <utility>
#include <vector>

#include "runtime/machine/map_machine.h"
#include "sim/rocks/disk_tables_options.h"

namespace lockstep::sim {
namespace {

constexpr size_t kValues = 0;

void Set(runtime::MapMachine& map, std::string_view key, std::string_view value) {
  const std::string text = std::string(key).append("=").append(value);
  const runtime::Command command{0, 0, text};
  std::vector<std::string> ignored;
  map.Apply({&command, 1}, ignored);
}

// RowSource reads its rows as late as possible, by which time the tables may have changed or been replaced.
class RowSource final : public runtime::SnapshotSource {
 public:
  explicit RowSource(runtime::DiskRows rows) : rows_(std::move(rows)) {}

  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    if (image_ == nullptr) {
      runtime::MapMachine map;
      for (; !rows_.is_over(); rows_.Next()) Set(map, rows_.key(), rows_.value());
      image_ = map.Freeze();
    }
    return image_->Read(bytes_wanted);
  }

 private:
  runtime::DiskRows rows_;
  std::unique_ptr<runtime::SnapshotSource> image_;
};

// TableMap keeps nothing in memory. It uses temporary MapMachines to interpret commands and snapshots.
class TableMap final : public runtime::StateMachine {
 public:
  explicit TableMap(const ServerDisk& disk) {
    runtime::DiskTablesOptions options = SimulatedTablesOptions(disk);
    options.tables = {{.name = "values", .has_filter = true}};
    options.load = [this](runtime::SnapshotSource& source) {
      runtime::MapMachine map;
      absl::Status status = map.Restore(source);
      for (const auto& [key, value] : map.map()) tables_->Put(kValues, key, value);
      return status;
    };
    options.replaced = [] {};
    auto tables = runtime::DiskTables::Make(options);
    if (!tables.ok()) throw ProcessExit{tables.status()};
    tables_ = *std::move(tables);
  }

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    for (const runtime::Command& command : commands) {
      const std::string_view key = command.bytes.substr(0, command.bytes.find_first_of(":="));
      runtime::MapMachine row;
      if (std::string value; tables_->Get(kValues, key, value)) Set(row, key, value);
      row.Apply({&command, 1}, replies);
      if (const auto value = row.Lookup(key); value.ok()) tables_->Put(kValues, key, *value);
    }
  }
  void ExpectLookups(std::span<const std::string> queries) override {
    tables_->Expect(kValues, {queries.begin(), queries.end()});
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override {
    if (std::string value; tables_->Get(kValues, query, value)) return value;
    return absl::NotFoundError("no such key");
  }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override {
    return std::make_unique<RowSource>(tables_->FrozenRows(kValues));
  }
  absl::Status Restore(runtime::SnapshotSource& source) override { return tables_->Load(source); }
  runtime::DurableMachine* durable() override { return tables_.get(); }

 private:
  std::unique_ptr<runtime::DiskTables> tables_;
};

}  // namespace

std::unique_ptr<runtime::StateMachine> OpenTableMap(const ServerDisk& disk) { return std::make_unique<TableMap>(disk); }

}  // namespace lockstep::sim
