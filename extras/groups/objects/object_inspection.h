// These functions let tests and the simulator look into the storage of a replica that MakeObjectReplica has created.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_INSPECTION_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_INSPECTION_H_

#include <optional>
#include <string_view>
#include <vector>

#include "extras/groups/objects/object_replica.h"
#include "extras/groups/packs/pack_store.h"
#include "runtime/data_store.h"

namespace lockstep::runtime::objects {

// Returns references to the log entries that hold an object's chunks, in order of offset, or nullopt if the replica has
// no such object. The last bytes of each referenced entry are the chunk's data.
std::optional<std::vector<DataReference>> EntriesOf(const ObjectReplica& replica, std::string_view key);
// Returns the PackStore that holds the replica's chunks, or null until it has been opened.
const PackStore* PacksOf(const ObjectReplica& replica);

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_INSPECTION_H_
