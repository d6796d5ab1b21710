// MemberBook: who the members are and where they are reached, as this member knows it.
//
// Two sources: the table of members, which is replicated, and the member's own file (member_file.h), which counts while
// the table is empty or old.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_BOOK_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_BOOK_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "core/types.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/members.h"
#include "runtime/network.h"
#include "server/etcd/service/kv_machine.h"
#include "server/etcd/service/member_id.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"
#include "server/member/members_page.h"
#include "server/member/settings.h"

namespace lockstep::runtime {

class MemberBook {
 public:
  // Everything outlives this object.
  MemberBook(MemberEnvironment& env, const Settings& settings, const KvMachine& machine, MemberRecord record)
      : env_(env), settings_(settings), machine_(machine), record_(std::move(record)) {}

  // The member's file.
  const MemberRecord& record() const { return record_; }
  // Replaces the addresses in it. Errors: those of the disk.
  absl::Status KeepAddresses(std::map<NodeId, std::string> addresses);
  // Records durably that the cluster has users. Errors: those of the disk.
  absl::Status KeepHasUsers();
  // Records durably that the node takes part. Errors: those of the disk.
  absl::Status KeepHasLog();

  // The table of members, by id.
  const std::map<uint64_t, etcdserverpb::Member>& table() const { return machine_.state()->members().all(); }
  // Whether this member is in the table,
  bool IsListed() const { return table().contains(MemberOf(record_.self)); }
  // and with the name and the clients' URLs that its settings say.
  bool IsPublished() const;
  // Whether the table can be shown: whoever saw it before this member's URLs are there would take it for unreachable.
  bool CanBeShown() const;
  MembersPage ListMembers() const;

  // What operators call a member: its name, and where it is reached.
  std::string NameOf(NodeId member) const;
  // Whether whoever has called is a member, or about to be one: its certificate is valid for a member's host.
  absl::Status CheckMember(const Connection& connection) const;

 private:
  MemberEnvironment& env_;
  const Settings& settings_;
  const KvMachine& machine_;
  MemberRecord record_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_BOOK_H_
