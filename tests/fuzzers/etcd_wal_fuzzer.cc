// Fuzzes the reader of etcd's write-ahead log, and the replay of its entries.
//
// If the first byte is even, the rest is a WAL file. If it is odd, the rest is a series of records without their
// framing: one byte each for the type and the size, then the data. The target adds the framing and the checksums, so
// that mutations get past them. The second bit of the first byte says whether the file is the log's last.
#include <google/protobuf/stubs/logging.h>

#include <memory>

#include "base/crc32c.h"
#include "base/little_endian.h"
#include "core/check.h"
#include "kvsm/memory/memory_engine.h"
#include "server/etcd/files/etcd_entry.h"
#include "server/etcd/files/etcd_log.h"
#include "tests/fuzzers/fuzzer.h"

namespace lockstep::tests {
namespace {

// These constants are the record types of etcd's WAL.
constexpr char kMetadata = 1;
constexpr char kEntry = 2;
constexpr char kHardState = 3;
constexpr char kSnapshot = 5;
// The etcd database onto which the WAL is replayed has already applied all entries up to this log index.
constexpr uint64_t kApplied = 2;

std::string Record(char type, const std::string& data) {
  return std::string{type, static_cast<char>(data.size())} + data;
}

std::string Entry(uint64_t index, uint64_t term, const runtime::proto::EtcdCommand& command) {
  runtime::proto::EtcdEntry entry;
  entry.set_index(index);
  entry.set_term(term);
  entry.set_data(command.SerializeAsString());
  return Record(kEntry, entry.SerializeAsString());
}

std::string ToFile(std::string_view records) {
  std::string file;
  uint32_t crc = 0;
  while (records.size() >= 2) {
    runtime::proto::EtcdLogRecord record;
    record.set_type(records[0]);
    record.set_data(std::string(records.substr(2, static_cast<uint8_t>(records[1]))));
    records.remove_prefix(2 + record.data().size());
    crc = ExtendCrc32c(crc, record.data());
    record.set_crc(crc);
    const std::string bytes = record.SerializeAsString();
    // Records are padded to a multiple of eight bytes. The top byte of the length field encodes the padding's size.
    const uint64_t padding = (8 - bytes.size() % 8) % 8;
    AppendLittle(file, uint64_t{bytes.size()} | (padding == 0 ? 0 : (0x80 | padding) << 56));
    file.append(bytes).append(padding, '\0');
  }
  return file;
}

}  // namespace

std::vector<std::string> FuzzSeeds() {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key("key");
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key("key");
  put.set_value("value");
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(7);
  grant.set_ttl(60);
  std::vector<runtime::proto::EtcdCommand> commands(4);
  commands[0].set_put(put.SerializeAsString());
  commands[1].set_txn(txn.SerializeAsString());
  commands[2].set_lease_grant(grant.SerializeAsString());
  commands[3].set_auth_user_add("\x0a\x04root\x12\x01p");
  commands[3].mutable_header()->set_username("root");
  // The log has two entries with index 4, and the later one replaces the earlier. The hard state is term 2, commit
  // index 6.
  const std::string records = Record(kMetadata, "\x08\x01") + Record(kSnapshot, "") + Entry(2, 1, commands[0]) +
                              Entry(3, 1, commands[1]) + Entry(4, 1, commands[0]) + Entry(4, 2, commands[2]) +
                              Entry(5, 2, commands[3]) + Entry(6, 2, commands[0]) +
                              Record(kHardState, "\x08\x02\x18\x06");
  return {"\x01" + records, "\x02" + ToFile(records) + std::string(64, '\0')};
}

bool FuzzOne(std::string_view input) {
  if (input.empty()) return false;
  // Silence protobuf, which would otherwise log every string that is not UTF-8.
  const google::protobuf::LogSilencer silencer;
  const std::string file = (input[0] & 1) == 0 ? std::string(input.substr(1)) : ToFile(input.substr(1));
  server::EtcdLog log(kApplied);
  const absl::Status status = log.Take("0000000000000000-0000000000000000.wal", file, (input[0] & 2) != 0);
  LOCKSTEP_CHECK(status.ok() || absl::IsDataLoss(status));
  if (!status.ok()) return false;
  kvsm::Machine machine(std::make_unique<kvsm::MemoryEngine>());
  const auto hash = [](const std::string& password) { return "hash of " + password; };
  uint64_t index = kApplied;
  for (const runtime::proto::EtcdEntry& entry : log.entries()) {
    LOCKSTEP_CHECK(entry.index() == ++index);
    server::ApplyEtcdEntry(entry, hash, machine);
  }
  return index > kApplied;
}

}  // namespace lockstep::tests
