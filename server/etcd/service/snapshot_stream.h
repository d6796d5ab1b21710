// Maintenance.Snapshot streams a backup: a database file of etcd, or an image of the keys and its size. The SHA-256 of
// that follows.
//
// A backup has everything that was acknowledged before it was asked for, which only a quorum can tell a member. One
// that is cut off refuses the call.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_SNAPSHOT_STREAM_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_SNAPSHOT_STREAM_H_

#include <memory>

#include "server/etcd/service/context.h"
#include "server/etcd/service/leaderless.h"

namespace lockstep::server {

// Returns the stream that answers `call`. `context` and `leaderless` must outlive it.
std::unique_ptr<RpcStream> BeginSnapshotStream(ServiceContext& context, const Leaderless& leaderless,
                                               std::shared_ptr<ServiceCall> call);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_SNAPSHOT_STREAM_H_
