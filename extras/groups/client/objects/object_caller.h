// ObjectCaller writes and reads the objects of object groups (extras/groups/objects), which may be larger than memory.
//
//     ObjectCaller objects(multi_caller, {});
//     objects.Put(7, "key", "value", nullptr, [](ObjectWriteResult result) { ... });
//
// ObjectCaller accesses the system only through abstract interfaces, so the simulator runs it unchanged. It is not
// thread-safe.
//
// Any number of operations may be in flight, and they are not ordered among each other. Each calls `done` exactly once;
// it does so within the call only for an invalid argument or an error of the source. An operation does not depend on
// the ObjectCaller that started it. Closing the MultiCaller ends the operations with Cancelled. After that, no
// operation may be started, and no source or sink may complete.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_OBJECT_CALLER_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_OBJECT_CALLER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/client/objects/object_channel.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/objects/object_types.h"

namespace lockstep::client {

class ObjectCaller {
 public:
  // A Source supplies the data of a put. It fills `buffer`, and then calls `filled` with the number of bytes,
  // within the call or later. A count below the buffer's size marks the end of the object, and an error cancels
  // the put. The buffer is valid as long as `filled` exists.
  using Source = std::function<void(std::span<char> buffer, std::function<void(absl::StatusOr<size_t>)> filled)>;
  // A sink receives the verified bytes in order, and calls `consumed` when it is ready for more, within the call or
  // later. An error cancels the get. The bytes are valid as long as `consumed` exists.
  using Sink = std::function<void(std::string_view bytes, std::function<void(absl::Status)> consumed)>;

  using WriteDone = std::function<void(ObjectWriteResult)>;
  using InfoDone = std::function<void(absl::StatusOr<ObjectInfo>)>;
  using ListDone = std::function<void(absl::StatusOr<ObjectPage>)>;

  // `caller` must outlive this object and its operations.
  ObjectCaller(MultiCaller& caller, const ObjectClientOptions& options);
  ObjectCaller(std::shared_ptr<ObjectChannel> channel, const ObjectClientOptions& options);

  // These methods create or replace an object, which becomes visible atomically. `progress` may be null.
  void Put(uint64_t group, std::string key, Source source, ObjectProgress progress, WriteDone done) const;
  void Put(uint64_t group, std::string key, std::string bytes, ObjectProgress progress, WriteDone done) const;

  // Reads a range of the version that is current at some time during the call. Every chunk is verified against the
  // writer's checksum, and is requested from another replica if that fails. `progress` may be null.
  //
  // Errors: NotFound; OutOfRange if the offset is above the object's length; Aborted if the object was replaced or
  // deleted during the get; DataLoss if no replica returned intact data; the sink's error. The sink may already have
  // received a prefix of the range.
  void Get(uint64_t group, std::string key, const ObjectRange& range, Sink sink, ObjectProgress progress,
           InfoDone done) const;

  // Passes the object's metadata to `done`, or NotFound if there is no such object.
  void Stat(uint64_t group, std::string_view key, InfoDone done) const;
  // Lists up to `limit` (1 to 1000) objects whose keys begin with `prefix` and are above `after`, in ascending order.
  void List(uint64_t group, std::string_view prefix, std::string_view after, size_t limit, ListDone done) const;
  void Delete(uint64_t group, std::string_view key, WriteDone done) const;

 private:
  std::shared_ptr<ObjectChannel> channel_;
  ObjectClientOptions options_;
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_OBJECT_CALLER_H_
