#include "server/member/posix/last_words.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <span>

#include "runtime/recording/recorder.h"
#include "runtime/recording/ring.h"
#include "traces/frame.h"
#include "traces/recording_reader.h"

namespace lockstep::server {

absl::Status RecordLastWords(runtime::SystemCalls& calls, const runtime::Clock& clock, const std::string& directory,
                             const std::vector<runtime::LogNote>& logged) {
  constexpr size_t kLastLinesMax = 8;
  const auto files = traces::RecordingFiles(directory);
  if (!files.ok()) return files.status();
  traces::proto::Record header;
  if (logged.empty() || !traces::RecordingReader({files->back()}).Next(&header).value_or(false))
    return absl::NotFoundError("nothing has been recorded or logged");
  // The notes get a file of their own, because the recorder's thread may be writing to the last one.
  traces::proto::Recording& recording = *header.mutable_header()->mutable_recording();
  recording.set_file(recording.file() + 1);
  recording.set_now_micros(clock.ReadMonotonic().micros);
  recording.set_wall_millis(clock.ReadWallMillis());
  std::string bytes = traces::FirstLine();
  absl::Status status = traces::AppendFrame(header, &bytes);
  const auto add = [&](traces::proto::NoteKind kind, const std::string& words) {
    traces::proto::Record record;
    runtime::FillNote(clock, kind, kNoNode, words, *record.mutable_note());
    status.Update(traces::AppendFrame(record, &bytes));
  };
  for (const runtime::LogNote& line : std::span(logged).last(std::min(logged.size(), kLastLinesMax)))
    add(traces::proto::NOTE_KIND_OTHER, line.ToText());
  add(traces::proto::NOTE_KIND_FAILED, logged.back().message);
  if (!status.ok()) return status;
  // The file is not synced, because failing syncs may be the reason for the exit.
  const std::string path = runtime::Ring::PathOf(directory, recording.file());
  const int fd = calls.Open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return runtime::ErrnoStatus(errno, path, "create");
  if (calls.Write(fd, bytes.data(), bytes.size()) < 0) status = runtime::ErrnoStatus(errno, path, "write");
  calls.Close(fd);
  return status;
}

}  // namespace lockstep::server
