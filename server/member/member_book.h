// MemberBook holds this member's view of the cluster's members and their addresses.
//
// It has two sources: the replicated member table, and the local member file (member_file.h), which is used while the
// table is empty or stale.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_BOOK_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_BOOK_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "core/state.h"
#include "core/types.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/members.h"
#include "runtime/network.h"
#include "server/etcd/service/member_id.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"
#include "server/member/member_file_writer.h"
#include "server/member/members_page.h"
#include "server/member/settings.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class MemberBook {
 public:
  // All references must outlive this object.
  MemberBook(MemberEnvironment& env, const Settings& settings, const KvMachine& machine, MemberRecord record)
      : env_(env), settings_(settings), machine_(machine), record_(std::move(record)) {}

  // Returns the content that the member file has, or is about to get.
  const MemberRecord& record() const { return record_; }
  // Returns OK if the member file has that content, Unavailable while it is being written, or the error of the disk.
  absl::Status saved() const { return writer_.status(); }

  // The methods with a Completion write the member file in the background, and report the result to it.

  // Replaces the peer addresses and the awaited members.
  void KeepAddresses(std::map<NodeId, std::string> addresses, std::map<NodeId, std::set<std::string>> other_addresses,
                     std::set<NodeId> awaited, runtime::Completion done);
  // Records that the state machine holds znodes. If that is known already, `done` is not called.
  void KeepHasZnodes(runtime::Completion done);
  // Records that `member/` holds the files of a node that has begun to take part. If that is known already, `done` is
  // called at once.
  void KeepHasLog(runtime::Completion done);
  // Removes the marker of `has_sessions_to_end`.
  void ForgetSessionsToEnd(runtime::Completion done);
  // Works like KeepHasLog, but blocks. Fails on a disk error.
  absl::Status KeepHasLogNow();
  // Records durably that the cluster is about to have users or roles, because no response may depend on them before
  // that. It blocks, so call it on the thread that prepares the state, and not at the same time as KeepHasUsers.
  void MarkUsers();
  // Records in the member file that the cluster has users or roles. Returns the result of MarkUsers, which it calls if
  // nobody has.
  absl::Status KeepHasUsers();
  // Records durably that this member has been removed, so that it does not start again. Fails on a disk error.
  absl::Status KeepRemoval() { return RecordRemoval(env_, settings_.data_dir, record_); }

  // Returns the replicated table of the cluster's members, keyed by member id.
  const std::map<uint64_t, etcdserverpb::Member>& table() const { return machine_.state()->members().all(); }
  // Takes the node's state at the start of this process.
  void OnOpened(const State& state) { replay_end_ = state.log.last_index(); }
  // Returns true if the table may be older than what this member knows from its log or its member file. That is so
  // while it replays the log after a restart, or the entries from before it joined.
  bool IsReplaying(const State& state) const;
  // Returns true if the replicated member table lists this member.
  bool IsListed() const { return table().contains(MemberOf(record_.self)); }
  // Returns true if the replicated member table lists this member with its configured name and client URLs.
  bool IsPublished() const;
  // Returns true if the member table may be sent to clients. A table that still lacks this member's URLs would make
  // a client conclude that this member is unreachable.
  bool CanBeShown() const;
  // Returns the members of the table.
  MembersPage ListMembers() const;
  // Returns what this member knows from the table, the member file and the log in `state`. Unlike the table, that needs
  // no quorum after a restart, so a member that the quorum needs can still learn its id.
  MembersPage ListKnownMembers(const State& state) const;

  // Returns a member's name and address, for use in messages.
  std::string NameOf(NodeId member) const;
  // Returns OK if the certificate of `connection` is valid for the host of a current or joining member.
  absl::Status CheckMember(const runtime::Connection& connection) const;

 private:
  MemberEnvironment& env_;
  const Settings& settings_;
  const KvMachine& machine_;
  MemberRecord record_;
  MemberFileWriter writer_{env_, settings_.data_dir, record_};
  // Holds the result of MarkUsers. It is OK from the start if an earlier process has recorded the users.
  std::optional<absl::Status> users_marked_ = record_.has_users ? std::optional(absl::OkStatus()) : std::nullopt;
  Index replay_end_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_BOOK_H_
