#include "server/member/member_file_writer.h"

#include <utility>

namespace lockstep::server {

MemberFileWriter::~MemberFileWriter() {
  lifetime_.End();
  files_ = nullptr;
  // After an error, the next start finds the changes in the log.
  if (!writing_.empty()) WriteMemberFile(env_, folder_, record_).IgnoreError();
}

void MemberFileWriter::Save(runtime::Completion done) {
  waiting_.push_back(std::move(done));
  if (writing_.empty()) Write();
}

absl::Status MemberFileWriter::status() const {
  return writing_.empty() ? status_ : absl::UnavailableError("member.json is being written");
}

void MemberFileWriter::Mark(bool MemberRecord::*flag, runtime::Completion done) {
  RunInBackground([&env = env_, folder = folder_, flag](runtime::Files&) { return MarkFlag(env, folder, flag); },
                  lifetime_.Guard(std::move(done)));
}

void MemberFileWriter::Unmark(bool MemberRecord::*flag, runtime::Completion done) {
  RunInBackground([flag](runtime::Files& files) { return UnmarkFlag(files, flag); }, lifetime_.Guard(std::move(done)));
}

void MemberFileWriter::RunInBackground(std::function<absl::Status(runtime::Files&)> work,
                                       const runtime::Completion& done) {
  if (!files_.ok()) files_ = env_.OpenDirectory(folder_);
  if (files_.ok()) return (*files_)->RunInBackground(std::bind_front(std::move(work), std::ref(**files_)), done);
  env_.scheduler().RunAfter(0, [done, status = files_.status()] { done(status); });
}

void MemberFileWriter::Write() {
  writing_ = std::exchange(waiting_, {});
  RunInBackground([&env = env_, folder = folder_,
                   record = record_](runtime::Files&) { return WriteMemberFile(env, folder, record); },
                  lifetime_.Guard([this](const absl::Status& status) { OnWritten(status); }));
}

void MemberFileWriter::OnWritten(const absl::Status& status) {
  status_ = status;
  const std::vector<runtime::Completion> written = std::exchange(writing_, {});
  if (!waiting_.empty()) Write();
  for (const runtime::Completion& done : written) {
    if (done != nullptr) done(status);
  }
}

}  // namespace lockstep::server
