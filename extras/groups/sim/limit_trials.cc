// This file implements the phases of Recovery that fill a group or a process of a calm run up to its limit.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "extras/groups/sim/procedure.h"
#include "extras/groups/sim/recovery.h"
#include "sim/promises.h"

namespace lockstep::sim::multi {

// A step of a trial has one attempt, whose status must have the code `expected`.
void Recovery::Expect(const std::string& call, absl::StatusCode expected,
                      std::function<void(runtime::Completion)> attempt) {
  steps_.Retry(call, [=, this](const StepQueue::Done& done) {
    attempt([=, this](const absl::Status& status) {
      if (status.code() != expected && !world_.over) {
        FailPromise(world_, "PromiseKept", 0,
                    absl::StrCat(call, " should end with ", absl::StatusCodeToString(expected), ", but ends with ",
                                 status.ToString()));
      }
      done(true);
    });
  });
}

bool Recovery::TryObjectLimit() {
  const std::vector<GroupRecord*> groups = context_.OpenGroups();
  const auto group = std::ranges::find_if(groups, &GroupRecord::stores_objects);
  if (group == groups.end()) return true;
  const std::string data = "trial";
  context_.object_values[{data.size(), Crc32c(data)}] = 0;
  ClientProcess process(context_, context_.tuning.caller);
  const auto put = [&](uint64_t number, absl::StatusCode expected) {
    const std::string key = absl::StrCat("trial", number);
    Expect("Put of " + key, expected, [&, key](const runtime::Completion& done) {
      process.objects().Put((*group)->id, key, data, nullptr, [done](const auto& result) { done(result.status); });
    });
  };
  const uint64_t limit = context_.tuning.objects.objects_max;
  for (uint64_t number = 0; number < limit; ++number) put(number, absl::StatusCode::kOk);
  put(limit, absl::StatusCode::kResourceExhausted);
  put(0, absl::StatusCode::kOk);
  Exercise(world_, "object limit");
  return Finish("Liveness");
}

bool Recovery::TryReplicaLimit() {
  Host& host = hosts_[world_.choices.Below(hosts_.size())];
  const auto has_replica = [&host](const GroupRecord* group) { return group->VoterOn(host.number()) != kNoNode; };
  const auto replicas = static_cast<uint64_t>(std::ranges::count_if(context_.OpenGroups(), has_replica));
  if (replicas == 0) return true;
  context_.replicas_max = replicas;
  host.Stop();
  Await("a process starts with as many replicas as it may have", [this, &host, started = context_.processes_started] {
    return host.groups() == nullptr || context_.processes_started == started ? "it is not running" : FindUnsettled();
  });
  Expect("CreateGroup", absl::StatusCode::kResourceExhausted, [this, &host](const runtime::Completion& done) {
    const auto create = [this, &host](const runtime::Completion& reply) {
      host.groups()->CreateGroup(context_.MakeAlias(), kRegistersKind, runtime::FoundersOn({host.id()}),
                                 StatusOfReplica(reply));
    };
    host.Call(create, done);
  });
  Exercise(world_, "replica limit");
  return Finish("Liveness");
}

}  // namespace lockstep::sim::multi
