// Client is the typed API of the key-value store. Server::client() returns one that calls a member in this process, and
// Client::Connect one that calls a cluster of Lockstep or etcd members over the network.
//
// Any thread may make any call. Each call has a blocking form, and an asynchronous one that returns a Future.
// Concurrent calls may take effect in any order. Reads are linearizable unless their options say otherwise.
//
// Until its timeout expires, a call waits for a leader, logs in and tries other endpoints as needed. A write is retried
// only if it has certainly had no effect. Result::outcome() reports whether a failed call may have taken effect.
#ifndef LOCKSTEP_SERVER_EMBED_CLIENT_H_
#define LOCKSTEP_SERVER_EMBED_CLIENT_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/posix/tls_files.h"
#include "server/embed/future.h"
#include "server/embed/handles.h"
#include "server/kv/types.h"

namespace lockstep::kv {

namespace internal {
class Dispatcher;
class RemoteLoop;
}  // namespace internal

struct ClientOptions {
  // Lists the client URLs of one cluster: http://HOST:PORT, https://HOST:PORT, unix://PATH or unixs://PATH.
  std::vector<std::string> endpoints = {};
  // The certificate and the key are optional. Without `authority`, the system's authorities are trusted. The files are
  // read again when they change.
  TlsFiles tls = {};
  Credentials credentials = {};
  std::chrono::milliseconds default_timeout = std::chrono::seconds(5);
};

struct LockOptions {
  // If the lock's holder dies, the lock is released after this time.
  std::chrono::seconds ttl = std::chrono::seconds(10);
  // If false, the call fails with FailedPrecondition instead of waiting for another holder.
  bool wait = true;
  // If this is set, the lock uses this lease instead of one of its own, and is lost with it. The same client must be
  // keeping the lease alive, for a LeaseHandle or for another lock; otherwise the call fails with FailedPrecondition.
  LeaseId lease = 0;
};

class Client {
 public:
  // Creates a client without opening a connection yet. Errors: InvalidArgument for an invalid URL or an unusable TLS
  // file.
  static absl::StatusOr<std::unique_ptr<Client>> Connect(const ClientOptions& options);

  // Releases the client's locks, ends its watches, waits up to a second for unfinished calls, and then waits for the
  // user's callbacks to return. A callback may destroy the client; the other callbacks then run before that returns.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Waits until a member serves linearizable reads.
  Result<Empty> WaitUntilReady(Timeout timeout = {}) { return WaitUntilReadyAsync(timeout).Get(); }
  Future<Empty> WaitUntilReadyAsync(Timeout timeout = {});

  // ---- Keys. A key must not be empty. A revision that is compacted or lies in the future fails with OutOfRange.

  Result<GetResponse> Get(std::string key, GetOptions options = {}, Timeout timeout = {}) {
    return GetAsync(std::move(key), options, timeout).Get();
  }
  Future<GetResponse> GetAsync(std::string key, GetOptions options = {}, Timeout timeout = {});

  Result<RangeResponse> Range(KeyRange keys, RangeOptions options = {}, Timeout timeout = {}) {
    return RangeAsync(std::move(keys), options, timeout).Get();
  }
  Future<RangeResponse> RangeAsync(KeyRange keys, RangeOptions options = {}, Timeout timeout = {});

  Result<PutResponse> Put(std::string key, std::string value, PutOptions options = {}, Timeout timeout = {}) {
    return PutAsync(std::move(key), std::move(value), options, timeout).Get();
  }
  Future<PutResponse> PutAsync(std::string key, std::string value, PutOptions options = {}, Timeout timeout = {});

  Result<DeleteResponse> Delete(KeyRange keys, DeleteOptions options = {}, Timeout timeout = {}) {
    return DeleteAsync(std::move(keys), options, timeout).Get();
  }
  Future<DeleteResponse> DeleteAsync(KeyRange keys, DeleteOptions options = {}, Timeout timeout = {});

  Result<TxnResponse> Txn(Transaction txn, Timeout timeout = {}) { return TxnAsync(std::move(txn), timeout).Get(); }
  Future<TxnResponse> TxnAsync(Transaction txn, Timeout timeout = {});

  // Discards the history before `revision`.
  Result<Empty> Compact(int64_t revision, Timeout timeout = {}) { return CompactAsync(revision, timeout).Get(); }
  Future<Empty> CompactAsync(int64_t revision, Timeout timeout = {});

  // Starts a watch, and returns once a member has registered it. The timeout applies only to the registration.
  Result<Watcher> Watch(KeyRange keys, WatchOptions options = {}, Timeout timeout = {}) {
    return WatchAsync(std::move(keys), options, timeout).Get();
  }
  Future<Watcher> WatchAsync(KeyRange keys, WatchOptions options = {}, Timeout timeout = {});

  // ---- Leases. A lease that has expired or is revoked fails with NotFound.

  Result<LeaseInfo> GrantLease(std::chrono::seconds ttl, Timeout timeout = {}) {
    return GrantLeaseAsync(ttl, timeout).Get();
  }
  Future<LeaseInfo> GrantLeaseAsync(std::chrono::seconds ttl, Timeout timeout = {});

  // Renews the lease in the background until the returned handle is destroyed.
  Result<LeaseHandle> KeepAlive(LeaseId lease, Timeout timeout = {}) { return KeepAliveAsync(lease, timeout).Get(); }
  Future<LeaseHandle> KeepAliveAsync(LeaseId lease, Timeout timeout = {});

  // Renews the lease once.
  Result<LeaseInfo> RenewLease(LeaseId lease, Timeout timeout = {}) { return RenewLeaseAsync(lease, timeout).Get(); }
  Future<LeaseInfo> RenewLeaseAsync(LeaseId lease, Timeout timeout = {});

  // Returns the lease's remaining time and its keys.
  Result<LeaseInfo> InspectLease(LeaseId lease, Timeout timeout = {}) {
    return InspectLeaseAsync(lease, timeout).Get();
  }
  Future<LeaseInfo> InspectLeaseAsync(LeaseId lease, Timeout timeout = {});

  // Ends the lease and deletes its keys.
  Result<Empty> RevokeLease(LeaseId lease, Timeout timeout = {}) { return RevokeLeaseAsync(lease, timeout).Get(); }
  Future<Empty> RevokeLeaseAsync(LeaseId lease, Timeout timeout = {});

  // ---- Locks and elections. A lock or election called NAME uses all keys with the prefix "NAME/", and interoperates
  // with `etcdctl lock` and `etcdctl elect`. Waiters are served in order. Lock, Campaign and WaitForLeader wait forever
  // by default. A call that fails is removed from the queue of waiters.

  Result<LockHandle> Lock(std::string name, LockOptions options = {}, Timeout timeout = {}) {
    return LockAsync(std::move(name), options, timeout).Get();
  }
  Future<LockHandle> LockAsync(std::string name, LockOptions options = {}, Timeout timeout = {}) {
    return CampaignAsync(std::move(name), "", options, timeout);
  }

  // Waits until this client has won the election, and publishes `value`, which others can read with Leader.
  Result<LockHandle> Campaign(std::string name, std::string value, LockOptions options = {}, Timeout timeout = {}) {
    return CampaignAsync(std::move(name), std::move(value), options, timeout).Get();
  }
  Future<LockHandle> CampaignAsync(std::string name, std::string value, LockOptions options = {}, Timeout timeout = {});

  // Returns the key of the leader of election `name`, if there is one. The key's `create_revision` is that leader's
  // fencing token.
  Result<GetResponse> Leader(std::string name, Timeout timeout = {}) {
    return LeaderAsync(std::move(name), timeout).Get();
  }
  Future<GetResponse> LeaderAsync(std::string name, Timeout timeout = {});

  // Waits until election `name` has a leader whose key's `mod_revision` differs from `known_revision`. To wait for the
  // next change of the leader or its value, pass the `mod_revision` of the previous result.
  Result<Record> WaitForLeader(std::string name, int64_t known_revision = 0, Timeout timeout = {}) {
    return WaitForLeaderAsync(std::move(name), known_revision, timeout).Get();
  }
  Future<Record> WaitForLeaderAsync(std::string name, int64_t known_revision = 0, Timeout timeout = {});

  // ---- The cluster.

  Result<std::vector<Member>> Members(Timeout timeout = {}) { return MembersAsync(timeout).Get(); }
  Future<std::vector<Member>> MembersAsync(Timeout timeout = {});

  // Adds a member that does not vote yet. Start it with ServerOptions::join_existing, and then promote it.
  Result<Member> AddLearner(std::string peer_url, Timeout timeout = {}) {
    return AddLearnerAsync(std::move(peer_url), timeout).Get();
  }
  Future<Member> AddLearnerAsync(std::string peer_url, Timeout timeout = {});

  // Makes a learner a voter. Errors: FailedPrecondition until it has caught up.
  Result<Empty> PromoteMember(uint64_t id, Timeout timeout = {}) { return PromoteMemberAsync(id, timeout).Get(); }
  Future<Empty> PromoteMemberAsync(uint64_t id, Timeout timeout = {});

  Result<Empty> UpdateMember(uint64_t id, std::string peer_url, Timeout timeout = {}) {
    return UpdateMemberAsync(id, std::move(peer_url), timeout).Get();
  }
  Future<Empty> UpdateMemberAsync(uint64_t id, std::string peer_url, Timeout timeout = {});

  Result<Empty> RemoveMember(uint64_t id, Timeout timeout = {}) { return RemoveMemberAsync(id, timeout).Get(); }
  Future<Empty> RemoveMemberAsync(uint64_t id, Timeout timeout = {});

  // Writes a backup, as `etcdctl snapshot save` does. The file at `path` is replaced only by a complete, verified and
  // synced backup. By default the call has no timeout.
  Result<BackupInfo> Backup(std::string path, Timeout timeout = {}) {
    return BackupAsync(std::move(path), timeout).Get();
  }
  Future<BackupInfo> BackupAsync(std::string path, Timeout timeout = {});

  // Returns the view of the member that this client currently uses. It needs no leader.
  Result<MemberStatus> Status(Timeout timeout = {}) { return StatusAsync(timeout).Get(); }
  Future<MemberStatus> StatusAsync(Timeout timeout = {});

  // Makes the voter `id` the cluster's leader. Errors: FailedPrecondition if it is no voter, or if the current leader
  // is neither this client's own member nor one of its endpoints.
  Result<Empty> TransferLeadership(uint64_t id, Timeout timeout = {}) {
    return TransferLeadershipAsync(id, timeout).Get();
  }
  Future<Empty> TransferLeadershipAsync(uint64_t id, Timeout timeout = {});

  Result<std::vector<Alarm>> Alarms(Timeout timeout = {}) { return AlarmsAsync(timeout).Get(); }
  Future<std::vector<Alarm>> AlarmsAsync(Timeout timeout = {});

  Result<Empty> DisarmAlarm(Alarm alarm, Timeout timeout = {}) { return DisarmAlarmAsync(alarm, timeout).Get(); }
  Future<Empty> DisarmAlarmAsync(Alarm alarm, Timeout timeout = {});

  // Makes the member that this client currently uses give unused space back to the file system.
  Result<Empty> Defragment(Timeout timeout = {}) { return DefragmentAsync(timeout).Get(); }
  Future<Empty> DefragmentAsync(Timeout timeout = {});

  // ---- Users and roles. While authentication is enabled, changes need the role root. A name that is missing, or
  // exists already, fails with FailedPrecondition.

  // Turns authentication on or off. To turn it on, the user root must exist and have the role root.
  Result<Empty> SetAuthEnabled(bool enabled, Timeout timeout = {}) {
    return SetAuthEnabledAsync(enabled, timeout).Get();
  }
  Future<Empty> SetAuthEnabledAsync(bool enabled, Timeout timeout = {});

  Result<std::vector<std::string>> Users(Timeout timeout = {}) { return UsersAsync(timeout).Get(); }
  Future<std::vector<std::string>> UsersAsync(Timeout timeout = {});

  // With an empty password, the user can log in only with a TLS certificate.
  Result<Empty> AddUser(std::string user, std::string password, Timeout timeout = {}) {
    return AddUserAsync(std::move(user), std::move(password), timeout).Get();
  }
  Future<Empty> AddUserAsync(std::string user, std::string password, Timeout timeout = {});

  Result<Empty> ChangePassword(std::string user, std::string password, Timeout timeout = {}) {
    return ChangePasswordAsync(std::move(user), std::move(password), timeout).Get();
  }
  Future<Empty> ChangePasswordAsync(std::string user, std::string password, Timeout timeout = {});

  Result<Empty> DeleteUser(std::string user, Timeout timeout = {}) {
    return DeleteUserAsync(std::move(user), timeout).Get();
  }
  Future<Empty> DeleteUserAsync(std::string user, Timeout timeout = {});

  Result<std::vector<std::string>> RolesOf(std::string user, Timeout timeout = {}) {
    return RolesOfAsync(std::move(user), timeout).Get();
  }
  Future<std::vector<std::string>> RolesOfAsync(std::string user, Timeout timeout = {});

  Result<Empty> GrantRole(std::string user, std::string role, Timeout timeout = {}) {
    return GrantRoleAsync(std::move(user), std::move(role), timeout).Get();
  }
  Future<Empty> GrantRoleAsync(std::string user, std::string role, Timeout timeout = {});

  Result<Empty> RevokeRole(std::string user, std::string role, Timeout timeout = {}) {
    return RevokeRoleAsync(std::move(user), std::move(role), timeout).Get();
  }
  Future<Empty> RevokeRoleAsync(std::string user, std::string role, Timeout timeout = {});

  Result<std::vector<std::string>> Roles(Timeout timeout = {}) { return RolesAsync(timeout).Get(); }
  Future<std::vector<std::string>> RolesAsync(Timeout timeout = {});

  Result<Empty> AddRole(std::string role, Timeout timeout = {}) { return AddRoleAsync(std::move(role), timeout).Get(); }
  Future<Empty> AddRoleAsync(std::string role, Timeout timeout = {});

  Result<Empty> DeleteRole(std::string role, Timeout timeout = {}) {
    return DeleteRoleAsync(std::move(role), timeout).Get();
  }
  Future<Empty> DeleteRoleAsync(std::string role, Timeout timeout = {});

  Result<std::vector<Permission>> PermissionsOf(std::string role, Timeout timeout = {}) {
    return PermissionsOfAsync(std::move(role), timeout).Get();
  }
  Future<std::vector<Permission>> PermissionsOfAsync(std::string role, Timeout timeout = {});

  Result<Empty> GrantPermission(std::string role, KeyRange keys, Access access, Timeout timeout = {}) {
    return GrantPermissionAsync(std::move(role), std::move(keys), access, timeout).Get();
  }
  Future<Empty> GrantPermissionAsync(std::string role, KeyRange keys, Access access, Timeout timeout = {});

  // `keys` must be exactly the range that was granted.
  Result<Empty> RevokePermission(std::string role, KeyRange keys, Timeout timeout = {}) {
    return RevokePermissionAsync(std::move(role), std::move(keys), timeout).Get();
  }
  Future<Empty> RevokePermissionAsync(std::string role, KeyRange keys, Timeout timeout = {});

 private:
  friend class Server;
  explicit Client(std::shared_ptr<internal::Dispatcher> dispatcher);

  const std::shared_ptr<internal::Dispatcher> dispatcher_;
  // Runs the connections to a remote cluster. It is null for the in-process client of a Server.
  std::unique_ptr<internal::RemoteLoop> remote_;
};

}  // namespace lockstep::kv

#endif  // LOCKSTEP_SERVER_EMBED_CLIENT_H_
