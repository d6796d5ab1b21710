// ObjectCluster is a test fixture that runs one object group on GroupSets in memory, with a model of its content.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_TESTING_OBJECT_CLUSTER_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_TESTING_OBJECT_CLUSTER_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "extras/groups/host/testing/group_set_fixture.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/objects/object_inspection.h"
#include "extras/groups/objects/object_replica.h"

namespace lockstep::runtime::objects {

inline constexpr GroupId kGroup = 7;
inline constexpr size_t kTestChunkBytes = 500;

// DataDiskFaults holds the injected faults of a process's data disk. They persist across restarts of the process.
struct DataDiskFaults final : DiskFaults {
  absl::Status OnWrite(const std::string& /*path*/, uint64_t /*offset*/, size_t /*bytes*/) override { return Draw(); }
  absl::Status OnSync(const std::string& /*path*/) override { return Draw(); }
  absl::Status OnNames(const std::string& /*path*/) override { return Draw(); }
  absl::Status OnRead(const std::string& /*path*/, uint64_t /*offset*/, std::span<char> bytes) override {
    read_bytes += bytes.size();
    return Draw();
  }
  uint64_t capacity_bytes() override { return capacity; }
  int64_t DelayMicros() override { return delay_micros; }
  absl::Status Draw() const { return fails && fails() ? absl::UnavailableError("an I/O error") : absl::OkStatus(); }

  std::function<bool()> fails;
  uint64_t capacity = UINT64_MAX;
  int64_t delay_micros = 300;
  uint64_t read_bytes = 0;
};

// Runs an ObjectReplica on a data disk whose faults are injected separately from those of the log disk.
struct ReplicaOnDataDisk final : ReplicaMachine {
  ReplicaOnDataDisk(const ReplicaContext& given, MemoryDisk& disk, DiskFaults& faults, const ObjectOptions& options)
      : files(disk, given.scheduler, faults),
        context{given.group, given.id, given.kind, given.clock, given.scheduler, given.entropy, given.files, files},
        inner(MakeObjectReplica(context, options).value()) {}

  StateMachine& machine() override { return inner->machine(); }
  void AdjustOptions(ReplicaOptions& options) override { inner->AdjustOptions(options); }
  SnapshotStore& WrapSnapshots(SnapshotStore& store) override { return inner->WrapSnapshots(store); }
  void OnStarted(Group& group) override { inner->OnStarted(group); }
  void OnStopping() override { inner->OnStopping(); }
  MachineReport Report() const override { return inner->Report(); }
  BulkBackup* bulk_backup() override { return inner->bulk_backup(); }

  MemoryFiles files;
  const ReplicaContext context;
  const std::unique_ptr<ObjectReplica> inner;
};

class ObjectCluster : public GroupSetFixture {
 protected:
  ObjectCluster() {
    objects_.packs.pack_bytes = 4096;
    objects_.packs.step_bytes = 1024;
    objects_.fetch_batch_bytes = 1200;
    objects_.free_bytes_min = 8192;
    objects_.upload_timeout_micros = 30 * kSecond;
    objects_.scrub_interval_micros = 0;
    factory_ = [this](const ReplicaContext& context) -> absl::StatusOr<std::unique_ptr<ReplicaMachine>> {
      const uint32_t number = context.id.number;
      return std::make_unique<ReplicaOnDataDisk>(context, disks_[number].data, data_faults_[number], objects_);
    };
  }
  ~ObjectCluster() override { processes_.clear(); }

  // Starts the group on processes 1 to 3, and makes process 1 its leader.
  void Begin() {
    StartAll();
    CreateGroups(kGroup, kGroup, "objects");
    MakeLeader(kGroup, 1);
  }

  ObjectReplica& ReplicaAt(uint32_t at) { return *static_cast<ReplicaOnDataDisk*>(At(at).FindMachine(kGroup))->inner; }
  ObjectStatus StatusAt(uint32_t at) { return ReplicaAt(at).status(); }
  const State& RaftAt(uint32_t at) { return At(at).Find(kGroup)->state(); }
  // Waits until every running replica has taken its snapshot and collected its garbage.
  void Settle() { clock_.Advance(12 * kSecond); }

  std::string RandomBytes(size_t count) {
    std::string bytes(count, '\0');
    for (char& byte : bytes) byte = static_cast<char>(entropy_.Draw());
    return bytes;
  }

  absl::Status Execute(const std::string& command) {
    const Answer answer = Propose(kGroup, command);
    return answer.status.ok() ? DecodeStatusReply(answer.reply) : answer.status;
  }
  absl::Status SendChunks(UploadId upload, std::string_view bytes) {
    absl::Status status;
    for (size_t offset = 0; offset < bytes.size() && status.ok(); offset += kTestChunkBytes) {
      const std::string_view chunk = bytes.substr(offset, kTestChunkBytes);
      status = Execute(EncodeChunk(upload, offset, Crc32c(chunk), chunk));
    }
    return status;
  }
  // Stores `size` random bytes, and records them in the model if that succeeds.
  absl::Status Put(const std::string& key, size_t size) {
    const std::string bytes = RandomBytes(size);
    const UploadId upload = entropy_.Draw();
    absl::Status status =
        size <= kTestChunkBytes ? Execute(EncodePut(key, Crc32c(bytes), bytes)) : SendChunks(upload, bytes);
    if (status.ok() && size > kTestChunkBytes) status = Execute(EncodeCommit(upload, key, size, Crc32c(bytes)));
    if (status.ok()) model_[key] = bytes;
    return status;
  }
  absl::Status Delete(const std::string& key) {
    model_.erase(key);
    return Execute(EncodeDelete(key));
  }
  // Reads an object from the local state of the replica on process `at`.
  absl::StatusOr<std::string> Get(uint32_t at, const std::string& key, uint64_t offset = 0,
                                  uint64_t length = kReadBytesMax) {
    const auto answer = Await<Answer>([&](const AnswerDone& done) {
      EXPECT_TRUE(At(at).Find(kGroup)->Read(EncodeRead(key, 0, offset, length), ReadLevel::kStale, done).ok());
    });
    if (!answer.status.ok()) return answer.status;
    const absl::StatusOr<ReadReply> read = DecodeReadReply(answer.reply);
    if (!read.ok()) return read.status();
    return std::string(read->bytes);
  }

  // Returns true if the replica's state has the object, and its own disk has all of the chunks.
  bool Stores(uint32_t at, const std::string& key) {
    const auto entries = EntriesOf(ReplicaAt(at), key);
    return entries.has_value() &&
           std::ranges::all_of(*entries, [&](const auto& entry) { return PacksOf(ReplicaAt(at))->Contains(entry); });
  }
  // Checks that the replica on process `at` has exactly the expected objects, and needs no peer to read them.
  void ExpectModelAt(uint32_t at) {
    const ObjectStatus before = StatusAt(at);
    EXPECT_EQ(before.objects, model_.size()) << "at " << at;
    for (const auto& [key, bytes] : model_) {
      const absl::StatusOr<std::string> read = Get(at, key);
      EXPECT_TRUE(read.ok() && *read == bytes) << key << " at " << at << ": " << read.status();
    }
    EXPECT_EQ(StatusAt(at).fetched_chunks, before.fetched_chunks) << "at " << at;
  }

  // Searches `disk` for `bytes`, and returns the path and offset of a match, or an empty path if there is none.
  static std::pair<std::string, size_t> Locate(const MemoryDisk& disk, const std::string& bytes) {
    for (const std::string& path : disk.Paths()) {
      if (const size_t at = disk.Content(path).find(bytes); at != std::string::npos) return {path, at};
    }
    return {};
  }
  // Damages the byte at `offset` of an object on one disk. Returns false if the disk has no intact copy of it.
  bool Damage(uint32_t at, const std::string& key, size_t offset = 0) {
    const auto [path, place] = Locate(disks_[at].data, model_.at(key).substr(offset, 16));
    if (!path.empty()) disks_[at].data.Damage(path, place, 1);
    return !path.empty();
  }

  ObjectOptions objects_;
  std::map<uint32_t, DataDiskFaults> data_faults_;
  std::map<std::string, std::string> model_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_TESTING_OBJECT_CLUSTER_H_
