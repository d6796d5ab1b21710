// Fuzzes the reader of bbolt files, and the conversion of the etcd database in them into a state machine snapshot.
#include <google/protobuf/stubs/logging.h>

#include <memory>

#include "core/check.h"
#include "kvsm/command.h"
#include "kvsm/image.h"
#include "kvsm/memory/memory_engine.h"
#include "server/etcd/files/bbolt_reader.h"
#include "server/etcd/files/etcd_backup.h"
#include "server/etcd/files/etcd_state.h"
#include "tests/fuzzers/fuzzer.h"

namespace lockstep::tests {
namespace {

using kvsm::CommandKind;
using server::BboltReader;

// Returns the keys of the B+ tree that `cursor` iterates over, and checks that they are in ascending order.
std::vector<std::string> KeysOf(BboltReader::Cursor cursor) {
  std::vector<std::string> keys;
  while (cursor.Next()) {
    LOCKSTEP_CHECK(keys.empty() || keys.back() < cursor.key());
    keys.emplace_back(cursor.key());
  }
  LOCKSTEP_CHECK(cursor.status().ok() || !cursor.status().message().empty());
  return keys;
}

// Returns true if the database converts into a snapshot that the state machine can load.
bool Restores(std::string_view database) {
  const auto state = server::EtcdState::Open(std::string(database));
  if (!state.ok()) return false;
  kvsm::ImageReader reader(std::make_unique<kvsm::MemoryEngine>());
  while (true) {
    const auto piece = (*state)->Read(4096);
    if (!piece.ok()) return false;
    if (piece->empty()) return reader.Finish().ok();
    if (!reader.Take(*piece).ok()) return false;
  }
}

std::string Backup(const std::shared_ptr<kvsm::Machine>& machine) {
  server::EtcdBackup backup(machine);
  std::string database;
  for (std::string piece = *backup.Read(0); !piece.empty(); piece = *backup.Read(0)) database += piece;
  return database;
}

}  // namespace

std::vector<std::string> FuzzSeeds() {
  const auto machine = std::make_shared<kvsm::Machine>(std::make_unique<kvsm::MemoryEngine>());
  const auto apply = [&machine](CommandKind kind, const google::protobuf::MessageLite& request) {
    std::string reply;
    machine->Apply(kvsm::EncodeCommand(kind, 0, request.SerializeAsString()), reply);
  };
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(7);
  grant.set_ttl(60);
  apply(CommandKind::kLeaseGrant, grant);
  std::vector<std::string> seeds;
  // The second seed input has been compacted, and has enough key versions to need a bbolt branch page.
  for (int i = 0; i < 80; ++i) {
    etcdserverpb::PutRequest put;
    put.set_key("key" + std::to_string(i % 60));
    put.set_value(std::string(40, 'v'));
    put.set_lease(i % 2 == 0 ? 0 : grant.id());
    apply(CommandKind::kPut, put);
    if (i == 2) seeds.push_back(Backup(machine));
  }
  etcdserverpb::DeleteRangeRequest deletion;
  deletion.set_key("key1");
  apply(CommandKind::kDeleteRange, deletion);
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(70);
  apply(CommandKind::kCompact, compaction);
  seeds.push_back(Backup(machine));
  return seeds;
}

bool FuzzOne(std::string_view input) {
  // Silence protobuf, which would otherwise log every string that is not UTF-8.
  const google::protobuf::LogSilencer silencer;
  const auto reader = BboltReader::Open(input);
  if (!reader.ok()) return false;
  for (const std::string& bucket : KeysOf(reader->Buckets())) KeysOf(reader->Bucket(bucket));
  return Restores(input);
}

}  // namespace lockstep::tests
