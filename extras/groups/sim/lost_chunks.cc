// This file has the last phase of Recovery, in which the sole survivor of an object group has lost chunks that its log
// needs.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/objects/object_inspection.h"
#include "extras/groups/sim/process_checker.h"
#include "extras/groups/sim/recovery.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {
namespace {

// Each chunk begins with this many random bytes, by which it is found in the packs.
constexpr size_t kChunkMarkBytes = 16;

// A RecentObject is written just before the disaster. Its key is not part of the group's history.
struct RecentObject {
  enum class Harm : uint8_t { kNone, kData, kHead };

  std::string key;
  std::string bytes;
  bool is_upload = false;
  Harm harm = Harm::kNone;
  size_t harmed_offset = 0;  // The harmed chunk begins at this offset in the object.
};

std::vector<RecentObject> DrawRecentObjects(Choices& choices, size_t chunk_bytes) {
  std::vector<RecentObject> objects(2 + choices.Below(4));
  for (size_t i = 0; i < objects.size(); ++i) {
    RecentObject& object = objects[i];
    const size_t full_chunks = choices.Below(3);
    object.key = absl::StrCat("recent", i);
    object.bytes.resize(full_chunks * chunk_bytes + kChunkMarkBytes + choices.Below(chunk_bytes - kChunkMarkBytes));
    Choices random = Choices::Seeded(choices.Below(1 << 20) * objects.size() + i);
    for (char& byte : object.bytes) byte = static_cast<char>(random.Below(256));
    object.is_upload = full_chunks != 0;
    object.harm = static_cast<RecentObject::Harm>(choices.Below(3));
    object.harmed_offset = choices.Below(full_chunks + 1) * chunk_bytes;
  }
  RecentObject& late = objects[objects.size() - 1 - choices.Below(2)];
  if (late.harm == RecentObject::Harm::kNone) late.harm = RecentObject::Harm::kData;
  return objects;
}

// Flips a bit in every copy of the harmed chunk: in the first byte of its data, or in the last one of its head.
void HarmChunk(runtime::MemoryDisk& disk, const std::string& directory, const RecentObject& object) {
  const std::string mark = object.bytes.substr(object.harmed_offset, kChunkMarkBytes);
  for (const std::string& path : FilesAt(disk, directory)) {
    const std::string content = disk.Content(path);
    for (size_t at = content.find(mark); at != std::string::npos; at = content.find(mark, at + 1))
      disk.Damage(path, object.harm == RecentObject::Harm::kHead ? at - 1 : at, 1);
  }
}

// Returns OK if `answer` to a read of `object`, and the keys that are reported as lost, are what its harm allows.
absl::Status JudgeRead(const RecentObject& object, const runtime::Answer& answer,
                       const std::vector<std::string>& lost) {
  const auto reply = runtime::objects::DecodeReadReply(answer.reply);
  const bool is_reported = std::ranges::contains(lost, object.key);
  if (object.harm == RecentObject::Harm::kNone) {
    if (!reply.ok()) return reply.status();
    return reply->bytes == object.bytes && !is_reported ? absl::OkStatus() : absl::DataLossError("it is not intact");
  }
  if (absl::IsDataLoss(reply.status()) && is_reported) return absl::OkStatus();
  // The key of a small object is only in the head of its chunk.
  const bool is_nameless = object.harm == RecentObject::Harm::kHead && !object.is_upload;
  const auto is_found = [](const std::string& key) { return key.starts_with("lost+found/"); };
  if (is_nameless && absl::IsNotFound(reply.status()) && std::ranges::any_of(lost, is_found)) return absl::OkStatus();
  return absl::InternalError("it is not reported as lost, and a read ends with " + reply.status().ToString());
}

runtime::objects::ObjectReplica* FindWorkingObjects(Host& host, GroupId group) {
  return host.FindWorking(group) != nullptr ? FindObjects(*host.groups(), group) : nullptr;
}

std::vector<std::string> ListLostKeys(Host& host, GroupId group) {
  const runtime::objects::ObjectReplica* const objects = FindWorkingObjects(host, group);
  return objects != nullptr ? objects->status().lost_keys : std::vector<std::string>();
}

void ReadRecentObject(Host& host, GroupId group, const RecentObject& object, const runtime::Completion& done) {
  runtime::Group* const replica = host.FindWorking(group);
  if (replica == nullptr) return done(absl::UnavailableError("the survivor does not work"));
  const auto judge = [&host, group, object, done](const runtime::Answer& answer) {
    done(answer.status.ok() ? JudgeRead(object, answer, ListLostKeys(host, group)) : answer.status);
  };
  const std::string query = runtime::objects::EncodeRead(object.key, 0, 0, object.bytes.size());
  if (const auto asked = replica->Read(query, ReadLevel::kStale, judge); !asked.ok()) done(asked.status());
}

}  // namespace

// The survivor has had no other damage, so the phase knows what it must serve. The former members return afterwards.
bool Recovery::SurviveLostChunks() {
  if (world_.choices.Below(3) == 0 || context_.has_fault(Fault::kDamagedBlock)) return true;
  if (!Settle()) return false;
  std::vector<std::pair<GroupRecord*, NodeId>> candidates;
  for (GroupRecord* group : context_.OpenGroups()) {
    if (!group->stores_objects() || group->voters.size() == 1) continue;
    for (const NodeId voter : group->voters) {
      if (!group->replicas[voter].is_damaged && !Has(context_.once_damaged, voter.number))
        candidates.emplace_back(group, voter);
    }
  }
  if (candidates.empty()) return true;
  const auto [group, voter] = context_.Pick(candidates);
  Host& survivor = hosts_[voter.number - 1];
  if (!ServeWithLostChunks(*group, survivor)) return false;
  for (Host& each : hosts_) each.SetHeldDown(false);
  AwaitFormerMembers(*group, survivor);
  if (!Finish("DisasterSurvived")) return false;
  ReplaceFormerMembers(*group, voter);
  return FinishRepair("DisasterSurvived", 0) && Settle() && Serve() && ReadObjectsOnAllReplicas();
}

// This step leaves all other servers down.
bool Recovery::ServeWithLostChunks(GroupRecord& group, Host& survivor) {
  const client::ObjectCaller& client = recent_writer_.emplace(context_, context_.tuning.caller).objects();
  const std::vector<RecentObject> objects =
      DrawRecentObjects(world_.choices, context_.tuning.object_client.chunk_bytes);
  const auto name = [&group](const std::string& what) { return absl::StrCat("group ", group.id, ": ", what); };
  for (const RecentObject& object : objects) {
    steps_.Retry(name("a client puts " + object.key), [this, &client, &group, object](StepQueue::Done done) {
      client.Put(group.id, object.key, object.bytes, nullptr,
                 [end = Conclude(std::move(done))](const ObjectWriteResult& result) { end(result.status); });
    });
  }
  Await("all replicas apply the last entry", [this] { return FindUnsettled(); });
  if (!Finish("Liveness")) return false;

  const NodeId id = group.VoterOn(survivor.number());
  const runtime::objects::ObjectReplica* const replica = FindWorkingObjects(survivor, group.id);
  const Index snapshot = survivor.FindWorking(group.id)->state().snapshot.last_included.index;
  const bool is_logged = std::ranges::any_of(objects, [&](const RecentObject& object) {
    const auto entries = EntriesOf(*replica, object.key).value_or(std::vector<runtime::DataReference>());
    return object.harm != RecentObject::Harm::kNone && !entries.empty() && entries.front().position.index > snapshot;
  });
  context_.forces_restarts = true;
  for (Host& each : hosts_) {
    each.SetHeldDown(&each != &survivor);
    if (each.process() != nullptr) each.Crash();
  }
  context_.Log(survivor.number(), name("the chunks of recent objects rot"));
  group.replicas[id].is_damaged = true;
  const std::string packs = DirectoryOfReplica(context_.tuning, runtime::DiskRole::kData, group.id, id);
  for (const RecentObject& object : objects) {
    if (object.harm != RecentObject::Harm::kNone) HarmChunk(survivor.disk(), packs, object);
  }
  if (world_.choices.Below(2) != 0) PlanCrashInForcedRestart(group, survivor);
  Administer("force a restart", group, [] { return client::PlanForceRestart(0); });
  for (const RecentObject& object : objects) {
    const auto read = [&survivor, &group, object](const runtime::Completion& done) {
      ReadRecentObject(survivor, group.id, object, done);
    };
    steps_.Retry(name("the survivor serves " + object.key + ", or reports its loss"),
                 [this, &survivor, read](StepQueue::Done done) { survivor.Call(read, Conclude(std::move(done))); });
  }
  for (uint32_t key = 0; key < world_.scenario.keys; ++key) {
    steps_.Retry(name("the survivor returns " + KeyName(key)),
                 [this, &group, key](StepQueue::Done done) { workload_.Read(group, key, std::move(done)); });
  }
  for (const RecentObject& object : objects) PlanDeletion(group, survivor, [key = object.key] { return key; });
  PlanDeletion(group, survivor, [&survivor, &group] {
    const std::vector<std::string> lost = ListLostKeys(survivor, group.id);
    return lost.empty() ? "" : lost.front();
  });
  Await(name("the survivor needs no lost chunk"), [&survivor, &group]() -> std::string {
    const auto* const working = FindWorkingObjects(survivor, group.id);
    if (working != nullptr && working->status().packs.missing_entries == 0) return "";
    return "it does, and lists these keys as lost: " + absl::StrJoin(ListLostKeys(survivor, group.id), ", ");
  });
  if (!Finish("LostChunksSurvived")) return false;
  group.replicas[id].is_damaged = false;
  if (is_logged) context_.Reach(Goal::kLoggedChunkLost);
  return true;
}

// The survivor crashes soon after its replica has stopped for the forced restart.
void Recovery::PlanCrashInForcedRestart(const GroupRecord& group, Host& survivor) {
  steps_.Await("the survivor is back", [&survivor, &group] { return survivor.FindWorking(group.id) != nullptr; });
  steps_.Do([this, &survivor, &group] {
    survivor.Call([&survivor, &group](
                      const runtime::Completion&) { survivor.groups()->ForceRestart(group.id, [](const auto&) {}); },
                  [](const absl::Status&) {});
  });
  steps_.Sleep(world_.choices.Between(1, 16) * world_.DiskDelay());
  steps_.Do([&survivor] {
    if (survivor.process() != nullptr) survivor.Crash();
  });
}

// Deletes the object that `find_key` names, unless that is an empty string. The survivor must not call it lost then.
void Recovery::PlanDeletion(const GroupRecord& group, Host& survivor, const std::function<std::string()>& find_key) {
  const auto key = std::make_shared<std::string>();
  steps_.Retry(absl::StrCat("group ", group.id, " deletes a recent object"), [=, this, &group](StepQueue::Done done) {
    *key = find_key();
    if (key->empty()) return done(true);
    const auto deleted = [end = Conclude(std::move(done))](const ObjectWriteResult& result) {
      const bool was_absent = absl::IsNotFound(result.status) && result.outcome == Outcome::kRefused;
      end(was_absent ? absl::OkStatus() : result.status);
    };
    recent_writer_->objects().Delete(group.id, *key, deleted);
  });
  steps_.Do([this, &group, &survivor, key] {
    if (!std::ranges::contains(ListLostKeys(survivor, group.id), *key)) return;
    context_.Fail("LostChunksSurvived", group, group.VoterOn(survivor.number()),
                  *key + " is deleted, but listed as lost");
  });
}

}  // namespace lockstep::sim::multi
