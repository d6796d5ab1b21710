// ObjectRequests carries out operations on groups that store objects, and checks every byte that a client reads.
//
// The linearizability check treats each object as a register, whose value is a number that identifies the object's
// content. A deleted object has the value 0.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_OBJECT_REQUESTS_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_OBJECT_REQUESTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "extras/groups/sim/client_process.h"
#include "extras/groups/sim/context.h"

namespace lockstep::sim::multi {

class ObjectRequests {
 public:
  // `context` outlives this object.
  explicit ObjectRequests(Context& context) : context_(context), world_(context.world) {}

  // Puts or deletes an object.
  void Write(ClientProcess& process, const std::shared_ptr<Operation>& operation);
  // Reads an object in one of several ways. Once the faults have ended, it always reads the whole object.
  void Read(ClientProcess& process, const std::shared_ptr<Operation>& operation);

  // Content describes an object that a client has written.
  struct Content {
    GroupId group = 0;
    std::string key;
    uint64_t value = 0;
    std::string bytes;
  };
  // Returns the content of the object that `info` describes. Reports a violation and returns null if no client has
  // written such an object under that key to `group`.
  const Content* Identify(const GroupRecord& group, const ObjectInfo& info);

 private:
  const Content& MakeContent(const Operation& operation);
  client::ObjectCaller::Source MakeSource(const std::shared_ptr<Operation>& operation, const std::string& bytes);
  ObjectProgress DrawProgress(const GroupRecord& group, uint64_t bytes_max);
  void OnWritten(Operation& operation, const ObjectWriteResult& result);
  void List(ClientProcess& process, const std::shared_ptr<Operation>& operation);
  void Get(ClientProcess& process, const std::shared_ptr<Operation>& operation, const ObjectRange& range);
  // Completes a read operation, and returns the content of the object that it has found, or null.
  const Content* EndRead(Operation& operation, const absl::StatusOr<ObjectInfo>& info);

  Context& context_;
  World& world_;
  std::map<std::pair<GroupId, std::string>, uint64_t>
      versions_;                                               // Holds the version that each key's last get returned.
  std::map<std::pair<uint64_t, uint32_t>, Content> contents_;  // The key is the length and the checksum.
};

// In the linearizability history, every empty object has this value. All other objects have higher values.
inline constexpr uint64_t kEmptyObject = 1;

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_OBJECT_REQUESTS_H_
