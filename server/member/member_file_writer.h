// MemberFileWriter replaces the member file (member_file.h) in the background. On a slow disk, its two syncs would
// otherwise keep a member from sending heartbeats for longer than an election timeout.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_FILE_WRITER_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_FILE_WRITER_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/lifetime.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"

namespace lockstep::server {

class MemberFileWriter {
 public:
  // `env` and `record` must outlive this object.
  MemberFileWriter(MemberEnvironment& env, std::string folder, const MemberRecord& record)
      : env_(env), folder_(std::move(folder)), record_(record), files_(env.OpenDirectory(folder_)) {}
  // The destructor blocks until an unfinished write is done. It calls no callback.
  ~MemberFileWriter();

  // Starts to store the record as it is now. `done` may be null. It gets the result of that write, or of a later one.
  void Save(runtime::Completion done);
  // Starts to store the marker file of `flag`, which stands in for a record that could not be written.
  void Mark(bool MemberRecord::*flag, runtime::Completion done);
  // Starts to remove the marker file of `flag`.
  void Unmark(bool MemberRecord::*flag, runtime::Completion done);
  // Returns Unavailable while a write is unfinished, and otherwise the result of the last one.
  absl::Status status() const;

 private:
  void RunInBackground(std::function<absl::Status(runtime::Files&)> work, const runtime::Completion& done);
  void Write();
  void OnWritten(const absl::Status& status);

  MemberEnvironment& env_;
  const std::string folder_;
  const MemberRecord& record_;
  // Only background work uses it. It is opened at the start, because opening waits for the disk.
  absl::StatusOr<std::unique_ptr<runtime::Files>> files_;
  std::vector<runtime::Completion> writing_;  // These wait for the write that is under way.
  std::vector<runtime::Completion> waiting_;  // These need another write after that one.
  absl::Status status_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_FILE_WRITER_H_
