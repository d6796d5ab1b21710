// A leader whose disk is full must still append batches of ZooKeeper requests to its Raft log, because they also carry
// heartbeats and deletions. This file strips the new znode data from such a batch, so that the batch does not use up
// the disk space that is reserved for the log.
#ifndef LOCKSTEP_SERVER_MEMBER_FULL_DISK_BATCH_H_
#define LOCKSTEP_SERVER_MEMBER_FULL_DISK_BATCH_H_

#include <optional>
#include <string>
#include <string_view>

namespace lockstep::server {

// Returns a batch (kvsm/znodes/batch.h) in which every create and setData fails with kNoSpace and has lost its
// data, and all other records are unchanged. Returns nothing if `batch` has no such request or is malformed.
std::optional<std::string> RefuseNewData(std::string_view batch);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_FULL_DISK_BATCH_H_
