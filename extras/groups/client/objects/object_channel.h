// ObjectChannel carries the requests of an ObjectCaller to the groups. It is not thread-safe.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_OBJECT_CHANNEL_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_OBJECT_CHANNEL_H_

#include <cstdint>
#include <functional>
#include <string>

#include "extras/groups/objects/object_format.h"
#include "runtime/driver/outcome.h"

namespace lockstep::client {

class MultiCaller;

class ObjectChannel {
 public:
  enum class Route : uint8_t {
    kCommand,      // The leader proposes the request, which takes effect at most once.
    kLeaderRead,   // The leader answers with a linearizable read.
    kReplicaRead,  // One of the replicas answers from its local state, which may be stale.
  };

  virtual ~ObjectChannel() = default;

  // Calls `done` once, after this call has returned. Cancelled means that the channel has closed and drops all further
  // requests. The channel never fails with NotFound, so callers can reserve that code for a missing object.
  virtual void Call(uint64_t group, Route route, std::string request, int64_t timeout_micros,
                    std::function<void(Answer)> done) = 0;
  // Sends later kReplicaRead requests of the group to another replica.
  virtual void SwitchReplica(uint64_t group) = 0;
  virtual runtime::objects::UploadId DrawUploadId() = 0;
};

// This channel uses a MultiCaller, which must outlive it.
class MultiCallerChannel final : public ObjectChannel {
 public:
  explicit MultiCallerChannel(MultiCaller& caller) : caller_(caller) {}

  void Call(uint64_t group, Route route, std::string request, int64_t timeout_micros,
            std::function<void(Answer)> done) override;
  void SwitchReplica(uint64_t group) override;
  runtime::objects::UploadId DrawUploadId() override;

 private:
  MultiCaller& caller_;
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_OBJECT_CHANNEL_H_
