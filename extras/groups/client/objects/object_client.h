// ObjectClient stores and reads objects of any size in object groups.
//
//     lockstep::Client client({"host1:8001", "host2:8001"}, {});
//     lockstep::ObjectClient objects(client);
//     const lockstep::ObjectWriteResult put = objects.Put(7, "greeting", "hello");
//     const absl::StatusOr<std::string> bytes = objects.Get(7, "greeting");
//
// A put makes an object visible as a whole or not at all. The writer's checksums are stored with the data, and every
// read verifies them. ObjectWriteResult lists the errors of puts and deletes.
//
// All methods are thread-safe, and any number of operations may be in flight. A blocking method runs its source, sink
// and progress callback on the calling thread, so they may block. The callbacks of asynchronous methods run on the
// Client's thread, or within the call if the operation is refused at once. They may start asynchronous operations or
// destroy the Client, but blocking methods fail there with FailedPrecondition.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_OBJECT_CLIENT_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_OBJECT_CLIENT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/objects/object_types.h"
#include "runtime/client/client.h"

namespace lockstep {

// A source copies the next bytes of an object into `buffer` and returns their number, like read(2). It returns 0 at the
// end of the object. An error cancels the put.
using ObjectSource = std::function<absl::StatusOr<size_t>(std::span<char> buffer)>;
// A sink receives the verified bytes of an object in order. An error cancels the get.
using ObjectSink = std::function<absl::Status(std::string_view bytes)>;

class ObjectClient final {
 public:
  // Further asynchronous operations are refused with Unavailable while kPendingOperationsMax are pending, or if the
  // pending data would exceed kPendingBytesMax. A get into a string is refused with OutOfRange if it would return
  // more than kPendingBytesMax.
  static constexpr size_t kPendingOperationsMax = 100'000;
  static constexpr uint64_t kPendingBytesMax = 256 << 20;

  // `client` must outlive this object and all blocking calls. Asynchronous operations do not depend on this object;
  // destroying `client` completes them with Cancelled.
  explicit ObjectClient(Client& client, const ObjectClientOptions& options = {});

  // ---- Blocking methods ----

  // These methods create or replace an object. A source's length need not be known in advance, and its data need not
  // fit in memory.
  ObjectWriteResult Put(uint64_t group, std::string key, std::string bytes) const;
  ObjectWriteResult Put(uint64_t group, std::string key, const ObjectSource& source,
                        const ObjectProgress& progress = nullptr) const;

  // These methods read a range of the version that is current at some time during the call. If a replica is damaged or
  // unreachable, they read from another one.
  //
  // Errors: NotFound; OutOfRange if the offset is above the object's length; Aborted if the object was replaced or
  // deleted during the get; DataLoss if no replica returned intact data; the sink's error. The sink may already have
  // received a prefix of the range.
  absl::StatusOr<std::string> Get(uint64_t group, std::string key, const ObjectRange& range = {}) const;
  absl::StatusOr<ObjectInfo> Get(uint64_t group, std::string key, const ObjectRange& range, const ObjectSink& sink,
                                 const ObjectProgress& progress = nullptr) const;

  // Returns the object's metadata, or NotFound if there is no such object.
  absl::StatusOr<ObjectInfo> Stat(uint64_t group, std::string key) const;
  // Lists up to `limit` (1 to 1000) objects whose keys begin with `prefix` and are above `after`, in ascending order.
  absl::StatusOr<ObjectPage> List(uint64_t group, std::string prefix = "", std::string after = "",
                                  size_t limit = 1000) const;
  ObjectWriteResult Delete(uint64_t group, std::string key) const;

  // ---- Asynchronous methods. They behave like those above, and call `done` exactly once. ----

  using WriteDone = std::function<void(ObjectWriteResult)>;
  void PutAsync(uint64_t group, std::string key, std::string bytes, WriteDone done) const;
  void GetAsync(uint64_t group, std::string key, const ObjectRange& range,
                std::function<void(absl::StatusOr<std::string>)> done) const;
  void StatAsync(uint64_t group, std::string key, std::function<void(absl::StatusOr<ObjectInfo>)> done) const;
  void ListAsync(uint64_t group, std::string prefix, std::string after, size_t limit,
                 std::function<void(absl::StatusOr<ObjectPage>)> done) const;
  void DeleteAsync(uint64_t group, std::string key, WriteDone done) const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace lockstep

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_OBJECT_CLIENT_H_
