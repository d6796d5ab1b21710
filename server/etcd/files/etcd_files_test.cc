#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/little_endian.h"
#include "kvsm/image.h"
#include "kvsm/memory/memory_engine.h"
#include "kvsm/model/tape.h"
#include "kvsm/version_reader.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"
#include "server/etcd/files/bbolt_writer.h"
#include "server/etcd/files/etcd_backup.h"
#include "server/etcd/files/etcd_entry.h"
#include "server/etcd/files/etcd_log.h"
#include "server/etcd/files/etcd_state.h"

namespace lockstep::server {
namespace {

using kvsm::CommandKind;
using Tapes = std::vector<std::vector<uint8_t>>;

std::shared_ptr<kvsm::Machine> NewMachine() {
  return std::make_shared<kvsm::Machine>(std::make_unique<kvsm::MemoryEngine>());
}

void Apply(kvsm::Machine& machine, CommandKind kind, const google::protobuf::MessageLite& request) {
  std::string reply;
  machine.Apply(kvsm::EncodeCommand(kind, 0, request.SerializeAsString()), reply);
}

void Put(kvsm::Machine& machine, const std::string& key, const std::string& value, int64_t lease = 0) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_value(value);
  put.set_lease(lease);
  Apply(machine, CommandKind::kPut, put);
}

absl::StatusOr<std::shared_ptr<kvsm::Machine>> Restore(const std::string& database) {
  runtime::MemoryDisk disk;
  runtime::MemoryClock clock;
  runtime::DiskFaults faults;
  runtime::MemoryFiles files(disk, clock, faults);
  // The tiny buffer makes the external sort of the keys spill many sorted runs to disk.
  const auto state = EtcdState::Open(FileInput::Of(database), {.files = &files, .path = "sort", .buffer_bytes = 200});
  if (!state.ok()) return state.status();
  kvsm::ImageReader reader(std::make_unique<kvsm::MemoryEngine>());
  while (true) {
    const auto piece = (*state)->Read(100);
    if (!piece.ok()) return piece.status();
    if (piece->empty()) break;
    if (absl::Status status = reader.Take(*piece); !status.ok()) return status;
  }
  auto machine = reader.Finish();
  if (!machine.ok()) return machine.status();
  return std::shared_ptr<kvsm::Machine>(*std::move(machine));
}

std::string Backup(const std::shared_ptr<kvsm::Machine>& machine) {
  EtcdBackup backup(machine);
  std::string database;
  for (std::string piece = *backup.Read(0); !piece.empty(); piece = *backup.Read(0)) database += piece;
  return database;
}

// Returns, as text, everything that a backup must preserve.
std::string Described(const std::shared_ptr<kvsm::Machine>& machine) {
  kvsm::VersionHash versions;
  kvsm::VersionReader reader(machine, machine->revision());
  while (reader.Read([&versions](const kvsm::VersionView& version, bool is_base) {
    versions.Add(version, is_base);
    return true;
  })) {
  }
  std::string text = "revision " + std::to_string(machine->revision()) + ", compacted " +
                     std::to_string(std::max<int64_t>(0, machine->compact_revision())) + ", versions " +
                     std::to_string(versions.value());
  for (const auto& [id, lease] : machine->leases().all()) {
    text += "\nlease " + std::to_string(id) + " of " + std::to_string(lease.ttl_seconds) + " s, keys";
    for (const std::string& key : lease.keys) text += " " + key;
  }
  for (const auto& [member, type] : machine->alarms()) {
    text += "\nalarm " + std::to_string(type) + " of " + std::to_string(member);
  }
  const kvsm::Auth& auth = machine->auth();
  text += "\nauth " + std::to_string(auth.enabled() ? 1 : 0) + " at " + std::to_string(auth.revision());
  for (const auto& [name, user] : auth.users()) {
    text += "\nuser " + name + " " + user.password_hash();
    for (const std::string& role : user.roles()) text += " " + role;
  }
  for (const auto& [name, role] : auth.roles()) text += "\nrole " + role.ShortDebugString();
  return text;
}

TEST(EtcdFiles, VeryManyLeasesComeInPiecesAsTheyWereAtTheBeginning) {
  const std::shared_ptr<kvsm::Machine> machine = NewMachine();
  etcdserverpb::LeaseGrantRequest grant;
  for (int64_t id = -5000; id < 50'000; ++id) {
    grant.set_id(id);
    Apply(*machine, CommandKind::kLeaseGrant, grant);
  }
  Put(*machine, "key", "value", 49'999);
  const std::string expected = Described(machine);
  EtcdBackup backup(machine);
  kvsm::Image image(machine);
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(49'999);
  Apply(*machine, CommandKind::kLeaseRevoke, revoke);
  std::string database;
  for (std::string piece = *backup.Read(0); !piece.empty(); piece = *backup.Read(0)) {
    EXPECT_LT(piece.size(), 100'000u);
    database += piece;
  }
  EXPECT_TRUE(Described(Restore(database).value()) == expected);
  kvsm::ImageReader reader(std::make_unique<kvsm::MemoryEngine>());
  for (std::string piece = image.Read(1 << 20); !piece.empty(); piece = image.Read(1 << 20)) {
    EXPECT_LT(piece.size(), 100'000u);
    ASSERT_TRUE(reader.Take(piece).ok());
  }
  EXPECT_TRUE(Described(reader.Finish().value()) == expected);
}

RC_GTEST_PROP(EtcdFiles, AStateSurvivesARoundTrip, ()) {
  const auto tape = rc::gen::container<std::vector<uint8_t>>(40, rc::gen::arbitrary<uint8_t>());
  const Tapes tapes = *rc::gen::container<Tapes>(*rc::gen::inRange<size_t>(0, 80), tape);
  const std::shared_ptr<kvsm::Machine> machine = NewMachine();
  machine->work().SetSlice(static_cast<uint64_t>(*rc::gen::inRange(1, 30)));
  const auto apply = [&](size_t from, size_t to) {
    for (size_t i = from; i < to; ++i) {
      kvsm::model::Tape commands(tapes[i]);
      std::string reply;
      machine->Apply(commands.Command(machine->revision(), machine->log_millis()), reply);
      machine->Collect(static_cast<size_t>(commands.Draw(20)));
    }
  };
  const size_t half = tapes.size() / 2;
  apply(0, half);
  const std::string expected = Described(machine);
  // The backup must not contain changes that are made after it has been created.
  EtcdBackup backup(machine, *rc::gen::element<size_t>(0, 300, EtcdBackup::kIndexBytesDefault));
  std::string database;
  size_t next = half;
  for (std::string piece = *backup.Read(0); !piece.empty(); piece = *backup.Read(0)) {
    database += piece;
    if (next < tapes.size()) apply(next, next + 1);
    ++next;
  }
  RC_ASSERT(database.size() % kBboltPageBytes == 0);
  const auto restored = Restore(database);
  if (!restored.ok()) RC_FAIL(std::string(restored.status().message()));
  RC_ASSERT(Described(*restored) == expected);
}

RC_GTEST_PROP(EtcdFiles, ADamagedDatabaseIsAnErrorOrAState, ()) {
  const std::shared_ptr<kvsm::Machine> machine = NewMachine();
  for (int i = 0; i < 60; ++i) Put(*machine, "k" + std::to_string(i % 20), std::string(static_cast<size_t>(i), 'v'));
  etcdserverpb::CompactionRequest compact;
  compact.set_revision(30);
  Apply(*machine, CommandKind::kCompact, compact);
  std::string database = Backup(machine);
  const int hits = *rc::gen::inRange(1, 10);
  for (int i = 0; i < hits; ++i) database[*rc::gen::inRange<size_t>(0, database.size())] = *rc::gen::arbitrary<char>();
  const auto restored = Restore(database);
  if (restored.ok()) Described(*restored);
}

TEST(EtcdFilesTest, TheSizeOfTheIndexDoesNotChangeTheBackup) {
  const std::shared_ptr<kvsm::Machine> machine = NewMachine();
  for (int i = 0; i < 900; ++i) Put(*machine, "k" + std::to_string(i * 7919 % 500), std::to_string(i));
  etcdserverpb::CompactionRequest compact;
  compact.set_revision(850);
  Apply(*machine, CommandKind::kCompact, compact);
  const std::string expected = Backup(machine);
  for (const size_t index_bytes : {0, 1000, 30'000}) {
    EtcdBackup backup(machine, index_bytes);
    std::string database;
    for (std::string piece = *backup.Read(0); !piece.empty(); piece = *backup.Read(0)) database += piece;
    EXPECT_TRUE(database == expected) << index_bytes;
  }
  EXPECT_EQ(Described(Restore(expected).value()), Described(machine));
}

TEST(EtcdFilesTest, AFailedReadNeverYieldsAShorterImage) {
  const std::shared_ptr<kvsm::Machine> machine = NewMachine();
  for (int i = 0; i < 20; ++i) Put(*machine, "k" + std::to_string(i), std::string(1000, 'v'));
  const std::string database = Backup(machine);
  for (int failing = 0;; ++failing) {
    int reads = 0;
    const auto read = [&](uint64_t offset, std::span<char> out) {
      return reads++ == failing ? absl::UnavailableError("EIO") : FileInput::Of(database).read(offset, out);
    };
    const auto state = EtcdState::Open({database.size(), read}, {});
    const absl::Status status = state.ok() ? (*state)->Read(database.size()).status() : state.status();
    ASSERT_EQ(status.ok(), reads <= failing) << "read " << failing;
    if (status.ok()) break;
  }
}

TEST(EtcdFilesTest, LeasesKeepTheirRemainingTime) {
  const std::shared_ptr<kvsm::Machine> machine = NewMachine();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(7);
  grant.set_ttl(100);
  Apply(*machine, CommandKind::kLeaseGrant, grant);
  std::string reply;
  machine->Apply(kvsm::EncodeCommand(CommandKind::kExpireLeases, 60'500, ""), reply);
  const auto restored = Restore(Backup(machine));
  ASSERT_TRUE(restored.ok()) << restored.status();
  const kvsm::Lease* const lease = (*restored)->FindLease(7);
  ASSERT_NE(lease, nullptr);
  EXPECT_EQ(lease->ttl_seconds, 100);
  EXPECT_EQ(lease->deadline_millis - (*restored)->log_millis(), 40'000);
}

// ---- Reading etcd's write-ahead log.

std::string Record(int64_t type, const std::string& data, uint32_t& crc) {
  if (type != 4) crc = ExtendCrc32c(crc, data);
  runtime::proto::EtcdLogRecord record;
  record.set_type(type);
  record.set_crc(crc);
  record.set_data(data);
  std::string bytes = record.SerializeAsString();
  const uint64_t size = bytes.size();
  const uint64_t padding = (8 - size % 8) % 8;
  bytes.resize(size + padding);
  std::string whole;
  AppendLittle(whole, padding == 0 ? size : size | (0x80 | padding) << 56);
  return whole + bytes;
}

std::string EntryRecord(uint64_t index, const std::string& data, uint32_t& crc, uint64_t term = 2) {
  runtime::proto::EtcdEntry entry;
  entry.set_index(index);
  entry.set_term(term);
  entry.set_data(data);
  return Record(2, entry.SerializeAsString(), crc);
}

std::string Taken(const EtcdLog& log) {
  std::string text;
  for (const runtime::proto::EtcdEntry& entry : log.entries())
    text += std::to_string(entry.index()) + entry.data() + " ";
  return text;
}

TEST(EtcdFilesTest, TheLogYieldsTheEntriesAfterAnIndex) {
  uint32_t crc = 0;
  std::string first = Record(4, "", crc);
  first += Record(1, "metadata", crc);
  for (uint64_t index = 1; index <= 5; ++index) first += EntryRecord(index, "a", crc);
  std::string second = Record(4, "", crc);
  // A new leader has overwritten entry 5, the last entry of the first file.
  second += EntryRecord(5, "b", crc);
  second += EntryRecord(6, "b", crc);
  const std::string space(1000, '\0');

  EtcdLog log(3);
  ASSERT_TRUE(log.Take("one", first + space, false).ok());
  ASSERT_TRUE(log.Take("two", second + space, true).ok());
  EXPECT_EQ(Taken(log), "4a 5b 6b ");

  EtcdLog later(3);
  EXPECT_EQ(std::string(later.Take("two", second, true).message()),
            "two, offset 16: entry 5 comes after entry 3: those between them are missing");

  // A crash has truncated the last record, or left one of its sectors unwritten.
  const std::string long_record = EntryRecord(7, std::string(3000, 'c'), crc);
  for (const std::string& end : {long_record.substr(0, 1500), long_record.substr(0, 1500) + std::string(2000, '\0')}) {
    EtcdLog torn(3);
    ASSERT_TRUE(torn.Take("one", first, false).ok());
    EXPECT_TRUE(torn.Take("two", second + end, true).ok());
    EXPECT_EQ(Taken(torn), "4a 5b 6b ");
    EtcdLog damaged(3);
    ASSERT_TRUE(damaged.Take("one", first, false).ok());
    EXPECT_FALSE(damaged.Take("two", second + end, false).ok()) << "it is not the last file";
  }
  std::string flipped = first;
  flipped[first.size() - 12] ^= 1;
  EtcdLog damaged(0);
  EXPECT_NE(damaged.Take("one", flipped, true).message().find("a record is corrupt"), std::string::npos);
  EXPECT_EQ(EtcdLog::FirstIndexOf("0000000000000001-0000000000001034.wal"), 0x1034);
  EXPECT_EQ(EtcdLog::FirstIndexOf("0.tmp"), std::nullopt);
}

TEST(EtcdFilesTest, OverwrittenEntriesAreNoGapButAnEmptiedFileIsOne) {
  uint32_t crc = 0;
  std::string first = Record(4, "", crc);
  for (uint64_t index = 1; index <= 6; ++index) first += EntryRecord(index, "a", crc);
  std::string second = Record(4, "", crc);
  second += EntryRecord(3, "b", crc, 3);
  const std::vector<std::string> names = {"0000000000000000-0000000000000000.wal",
                                          "0000000000000001-0000000000000007.wal"};
  EtcdLog whole(2);
  ASSERT_TRUE(whole.Take(names[0], first, false).ok());
  ASSERT_TRUE(whole.Take(names[1], second, true).ok());
  EXPECT_EQ(whole.CheckEnd("wal", names), absl::OkStatus());

  EtcdLog emptied(2);
  ASSERT_TRUE(emptied.Take(names[0], "", false).ok());
  ASSERT_TRUE(emptied.Take(names[1], second, true).ok());
  EXPECT_TRUE(std::string(emptied.CheckEnd("wal", names).message()).starts_with("wal: the entries end at 3, but"));
}

TEST(EtcdFilesTest, DamageBeforeLaterRecordsIsNoTornWrite) {
  uint32_t crc = 0;
  const std::string before = Record(4, "", crc);
  const std::string middle = EntryRecord(1, std::string(3000, 'a'), crc);
  const std::string after = EntryRecord(2, "b", crc) + std::string(1000, '\0');
  const std::string no_length = std::string(8, '\0') + middle.substr(8);
  const std::string long_length = std::string(middle).replace(4, 1, "\1");
  const std::string blank_sector = std::string(middle).replace(1000, 1100, 1100, '\0');
  for (const std::string& damaged : {no_length, long_length, blank_sector}) {
    EXPECT_TRUE(EtcdLog(0).Take("one", before + damaged, true).ok());
    EXPECT_NE(EtcdLog(0).Take("one", before + damaged + after, true).message().find("has later records"),
              std::string::npos);
  }
}

std::string SnapshotRecord(uint64_t index, uint64_t term, uint32_t& crc) {
  runtime::proto::EtcdSnapshotMarker snapshot;
  snapshot.set_index(index);
  snapshot.set_term(term);
  return Record(5, snapshot.SerializeAsString(), crc);
}

// Builds a WAL with entries 1 to 6 of term 2, followed by the record that `last` returns. Returns, as text, the entries
// above index `after` that EtcdLog reads from that WAL.
template <typename MakeRecord>
std::string TakenAfter(uint64_t after, MakeRecord last) {
  uint32_t crc = 0;
  std::string file = Record(4, "", crc);
  for (uint64_t index = 1; index <= 6; ++index) file += EntryRecord(index, "a", crc);
  file += last(crc);
  EtcdLog log(after);
  const absl::Status status = log.Take("one", file, true);
  return status.ok() ? Taken(log) : std::string(status.message());
}

TEST(EtcdFilesTest, AnEntryTruncatesTheLogEvenIfTheDatabaseHasIt) {
  const auto overwrite = [](uint32_t& crc) { return EntryRecord(3, "b", crc, 3); };
  EXPECT_EQ(TakenAfter(2, overwrite), "3b ");
  EXPECT_EQ(TakenAfter(3, overwrite), "");
}

TEST(EtcdFilesTest, ASnapshotTruncatesTheLogUnlessItMatches) {
  const auto own = [](uint32_t& crc) { return SnapshotRecord(4, 2, crc); };
  EXPECT_EQ(TakenAfter(4, own), "5a 6a ");
  EXPECT_EQ(TakenAfter(2, own), "3a 4a 5a 6a ");
  const auto received = [](uint32_t& crc) { return SnapshotRecord(4, 3, crc); };
  EXPECT_EQ(TakenAfter(4, received), "");
  EXPECT_EQ(TakenAfter(5, received), "");
  EXPECT_NE(TakenAfter(2, received).find("stopped while it installed the snapshot at index 4"), std::string::npos);
}

RC_GTEST_PROP(EtcdFiles, ADamagedLogIsAnErrorOrItsBeginning, ()) {
  uint32_t crc = 0;
  std::string file = Record(4, "", crc);
  for (uint64_t index = 1; index <= 20; ++index) file += EntryRecord(index, std::string(index * 30, 'x'), crc);
  const int hits = *rc::gen::inRange(1, 4);
  for (int i = 0; i < hits; ++i) file[*rc::gen::inRange<size_t>(0, file.size())] = *rc::gen::arbitrary<char>();
  EtcdLog log(0);
  const bool is_whole = log.Take("one", file, *rc::gen::arbitrary<bool>()).ok();
  RC_ASSERT(log.entries().size() <= 20u);
  if (is_whole) {
    for (const runtime::proto::EtcdEntry& entry : log.entries()) RC_ASSERT(entry.data().size() == entry.index() * 30);
  }
}

TEST(EtcdFilesTest, EntriesDoWhatTheyDidInEtcd) {
  const std::shared_ptr<kvsm::Machine> machine = NewMachine();
  const auto apply = [&machine](runtime::proto::EtcdCommand command, const std::string& user = "") {
    command.mutable_header()->set_username(user);
    command.mutable_header()->set_auth_revision(machine->auth().revision());
    runtime::proto::EtcdEntry entry;
    entry.set_data(command.SerializeAsString());
    ApplyEtcdEntry(
        entry, [](const std::string& password) { return "hash of " + password; }, *machine);
  };
  const auto put = [](const std::string& key) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    runtime::proto::EtcdCommand command;
    command.set_put(request.SerializeAsString());
    return command;
  };
  apply(put("a"));
  EXPECT_EQ(machine->revision(), 2);
  etcdserverpb::AuthUserAddRequest add;
  add.set_name("root");
  add.set_password("word");
  runtime::proto::EtcdCommand command;
  command.set_auth_user_add(add.SerializeAsString());
  apply(command);
  EXPECT_EQ(machine->auth().users().at("root").password_hash(), "hash of word") << "as etcd 3.4 has it";
  add.set_name("guest");
  add.clear_password();
  add.set_hashedpassword("aGFzaA==");
  command.set_auth_user_add(add.SerializeAsString());
  apply(command);
  EXPECT_EQ(machine->auth().users().at("guest").password_hash(), "hash") << "as etcd 3.5 has it";
  etcdserverpb::AuthUserGrantRoleRequest grant;
  grant.set_user("root");
  grant.set_role("root");
  command.Clear();
  command.set_auth_user_grant_role(grant.SerializeAsString());
  apply(command);
  command.Clear();
  command.set_auth_enable("");
  apply(command);
  EXPECT_TRUE(machine->auth().enabled());
  apply(put("b"), "guest");
  EXPECT_EQ(machine->revision(), 2) << "it was refused there, too";
  apply(put("b"), "root");
  EXPECT_EQ(machine->revision(), 3);
}

}  // namespace
}  // namespace lockstep::server
