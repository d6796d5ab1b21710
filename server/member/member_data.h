// MemberData opens a member's data directory at startup.
//
//     member.json    the member's identity and the addresses of its peers (member_file.h)
//     member/        the Raft log and snapshots (runtime/group/data_directory.h)
//     keys/          the state of the disk engine (keys_on_disk.h)
//
// A start that fails deletes no data. A directory that has lost one of these parts is refused. After a switch to
// the memory engine, `keys/` is kept until that engine has loaded the snapshot that replaces it.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_DATA_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_DATA_H_

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvsm/storage.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Returns an error if the parts of the data directory do not belong together, or its member has been removed. It
// neither opens `keys/` nor changes a file.
absl::Status CheckMemberFiles(MemberEnvironment& env, const Settings& settings);

class MemberData {
 public:
  // Locks the directory, reads the member's identity if it has one, and carries out --force-new-cluster. `env` and
  // `log` must outlive the result and its storage.
  static absl::StatusOr<std::unique_ptr<MemberData>> Open(MemberEnvironment& env, const Settings& settings,
                                                          const LogLines& log);
  // Removes `keys/` if OpenEngine has created it and FinishStart was not called. The caller must have closed the
  // storage from TakeStorage by then.
  ~MemberData();

  // Returns false for a new member, until SetIdentity has stored its cluster id and member id.
  bool has_identity() const { return has_identity_; }
  // Takes the result of the Introduction. If `member/` was deleted, and the cluster has added this server anew, the
  // former member's other files are moved aside.
  absl::Status SetIdentity(const absl::StatusOr<MemberRecord>& record);
  // Opens the storage engine. Requires: has_identity().
  absl::Status OpenEngine();

  // Returns the settings, completed with the values that are stored in member.json.
  const Settings& settings() const { return settings_; }
  const MemberRecord& record() const { return record_; }
  // Transfers the disk engine to the caller. Returns null for the memory engine.
  std::shared_ptr<kvsm::Storage> TakeStorage() { return std::move(storage_); }

  // Removes the files that a switch of the storage engine has made obsolete. Call it before the event loop runs,
  // once the node has loaded its state and no later step of the startup can fail.
  absl::Status FinishStart();

 private:
  MemberData(MemberEnvironment& env, Settings settings, const LogLines& log)
      : env_(env), log_(log), settings_(std::move(settings)) {}
  absl::Status LoadIdentity();

  MemberEnvironment& env_;
  const LogLines& log_;
  std::unique_ptr<DirectoryLock> lock_;
  Settings settings_;
  MemberRecord record_;
  std::shared_ptr<kvsm::Storage> storage_;
  absl::Status unless_new_;  // This refusal holds unless the cluster gives this server a new identity.
  bool has_identity_ = false;
  bool has_created_keys_ = false;
  bool has_saved_keys_ = false;  // If true, the database in `keys/` has been saved as a Raft snapshot.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_DATA_H_
