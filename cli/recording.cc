// The subcommand `recording` copies the recording of a running or stopped cluster member into one file.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "cli/arguments.h"
#include "cli/time_text.h"
#include "cli/verbs.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/tcp_network.h"
#include "runtime/timing/recorded_notes.h"
#include "server/http/http_get.h"
#include "server/member/posix/recording_page.h"
#include "sim/incident/member.h"
#include "sim/incident/story.h"
#include "traces/frame.h"
#include "traces/recording_index.h"
#include "traces/recording_reader.h"
#include "traces/shared_recording.h"

namespace lockstep::cli {
namespace {

using server::RecordingFile;

constexpr int64_t kHttpTimeoutMicros = 10'000'000;

// A RecordingSource provides the files of a recording, from a directory or over HTTP.
struct RecordingSource {
  std::function<absl::StatusOr<std::vector<RecordingFile>>()> list;
  std::function<absl::StatusOr<std::string>(const std::string& name, uint64_t from)> read;
};

RecordingSource DirectorySource(const std::string& path) {
  std::string directory = path;
  for (const char* below : {"/recording", "/member/recording"}) {
    if (std::filesystem::is_directory(path + below)) directory = path + below;
  }
  return {[directory] { return server::ListRecording(directory); },
          [directory](const std::string& name, uint64_t from) -> absl::StatusOr<std::string> {
            std::ifstream file(directory + "/" + name, std::ios::binary);
            if (!file) return absl::UnavailableError(absl::StrCat("cannot read ", directory, "/", name));
            std::string bytes(server::kRecordingPieceBytes, '\0');
            file.seekg(static_cast<std::streamoff>(from));
            file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
            bytes.resize(static_cast<size_t>(std::max<std::streamsize>(0, file.gcount())));
            return bytes;
          }};
}

absl::StatusOr<std::string> Get(const std::string& address, const std::string& path) {
  runtime::EventLoop loop;
  runtime::TcpNetwork network(loop, nullptr);
  absl::StatusOr<std::string> page = absl::UnavailableError("no response");
  const server::HttpGet get(loop, network, address, path, kHttpTimeoutMicros, [&](absl::StatusOr<std::string> body) {
    page = std::move(body);
    loop.Stop();
  });
  loop.Run();
  return page;
}

RecordingSource UrlSource(const std::string& url) {
  std::string address = url.substr(url.find("//") + 2);
  address.resize(std::min(address.size(), address.find('/')));
  return {[address]() -> absl::StatusOr<std::vector<RecordingFile>> {
            const auto page = Get(address, server::kRecordingPath);
            if (!page.ok()) return page.status();
            return server::ParseRecordingList(*page);
          },
          [address](const std::string& name, uint64_t from) {
            return Get(address, absl::StrCat(server::kRecordingPath, "/", name, "?from=", from));
          }};
}

// Concatenates the recording's files that were last modified at or after `since` (Unix seconds) into `output`.
// Returns the number of bytes saved.
absl::StatusOr<uint64_t> Save(const RecordingSource& source, int64_t since, const std::string& output) {
  const auto files = source.list();
  if (!files.ok()) return files.status();
  std::ofstream out(output, std::ios::binary | std::ios::trunc);
  uint64_t saved = 0;
  for (const RecordingFile& file : *files) {
    if (file.changed_seconds < since) continue;
    for (uint64_t from = 0; from < file.bytes;) {
      const auto piece = source.read(file.name, from);
      // The member may have deleted its oldest file since the files were listed.
      if (!piece.ok() && from == 0 && saved == 0) {
        const auto left = source.list();
        if (left.ok() && !std::ranges::contains(*left, file.name, &RecordingFile::name)) break;
      }
      if (!piece.ok()) return piece.status();
      if (piece->empty()) break;
      out.write(piece->data(), static_cast<std::streamsize>(piece->size()));
      from += piece->size();
      saved += piece->size();
    }
  }
  out.close();
  if (!out) return absl::UnavailableError(absl::StrCat("cannot write ", output));
  if (saved == 0) return absl::NotFoundError("nothing was recorded in the requested period");
  return saved;
}

// Warns if the saved recording begins after `since_micros`.
void WarnIfShort(const std::string& output, int64_t since_micros) {
  const auto files = traces::ListRingFiles(output);
  if (!files.ok()) return;
  const auto first = std::ranges::find_if(*files, [](const traces::RingFile& file) { return file.header.has_node(); });
  if (first == files->end() || first->header.wall_millis() * 1000 <= since_micros) return;
  const int64_t begin_micros = first->header.wall_millis() * 1000;
  std::fprintf(
      stderr, "recording: warning: the recording holds less than --since asks for: it begins at %s UTC, %s later. %s\n",
      sim::TimeText(begin_micros).c_str(), sim::DurationText(begin_micros - since_micros).c_str(),
      first->header.file() <= 1    ? "The member began to record then."
      : first->header.steps() == 0 ? "The member started then; anything older ended earlier or was overwritten."
                                   : "Older parts were overwritten: raise the member's --recording-bytes.");
}

// Returns true if the saved recording has an unreadable part that a crash does not explain.
bool IsDamaged(const std::string& output) {
  if (traces::IsSharedRecording(output)) {
    std::ostringstream no_group;
    const auto extracted = traces::ExtractGroup(output, 0, no_group);
    return !extracted.ok() || extracted->is_corrupt;
  }
  const auto members = traces::MergeRecordings({output});
  if (!members.ok()) return true;
  auto reader = traces::RecordingReader::OfPieces(members->front().pieces);
  for (traces::proto::Record record;;) {
    const absl::StatusOr<bool> more = reader.Next(&record);
    if (!absl::IsOutOfRange(more.status()) && !more.value_or(false)) return !more.ok();
  }
}

// Returns true if the saved recording ends with a working voter. Only its Raft core takes a step at least every two
// election timeouts, whatever the others do.
bool EndsWithVoter(const std::string& output) {
  absl::StatusOr<sim::Member> member = sim::Member::Open(output);
  if (!member.ok()) return false;
  while (member->next().kind != sim::RecordedEventKind::kEnd) member->Take();
  return !member->state().halted && member->state().configuration().IsVoter(member->id());
}

// Returns true if the recording of a running member does not grow.
bool IsStuck(const RecordingSource& source, int64_t election_timeout_micros) {
  constexpr int64_t kPollMicros = 100'000;
  const auto before = source.list();
  if (!before.ok() || before->empty()) return false;
  const int64_t patience = std::clamp<int64_t>(5 * election_timeout_micros, 3'000'000, 30'000'000);
  for (int64_t waited = 0; waited < patience; waited += kPollMicros) {
    std::this_thread::sleep_for(std::chrono::microseconds(kPollMicros));
    const auto now = source.list();
    if (!now.ok() || now->empty()) return false;
    // A member on a full disk begins files that stay empty.
    const RecordingFile &last = now->back(), &known = before->back();
    if (last.bytes > (last.name == known.name ? known.bytes : 0)) return false;
  }
  return true;
}

// If the running member records nothing more, warns, and notes that at the end of the saved recording.
void MarkIfStuck(const RecordingSource& source, const std::string& output) {
  traces::proto::Record header, note;
  traces::RecordingReader reader({output});
  int64_t last_micros = 0;
  for (traces::proto::Record record; reader.Next(&record).value_or(true); record.Clear()) {
    if (record.has_header()) header = record;
    if (record.has_header()) last_micros = record.header().recording().now_micros();
    if (record.has_note()) last_micros = record.note().now_micros();
    if (!record.inputs().inputs().empty()) last_micros = record.inputs().inputs().rbegin()->now_micros();
  }
  if (!header.has_header() || !IsStuck(source, header.header().recording().election_timeout_micros()) ||
      !EndsWithVoter(output))
    return;
  std::fprintf(stderr,
               "recording: warning: the recording ends early: the member runs but records nothing, so its disk is full "
               "or stalled. Save it again once the disk works.\n");
  note.mutable_note()->set_now_micros(last_micros);
  note.mutable_note()->set_words(std::string(runtime::kStuckNote));
  // The note gets a file of its own, because the last one may end inside a record.
  std::string bytes = traces::FirstLine();
  const bool is_framed = traces::AppendFrame(header, &bytes).ok() && traces::AppendFrame(note, &bytes).ok();
  if (!is_framed || !(std::ofstream(output, std::ios::binary | std::ios::app) << bytes << std::flush))
    std::fprintf(stderr, "recording: warning: cannot note that in %s, so `replay` will not say it\n", output.c_str());
}

int Fail(const absl::Status& status) {
  std::fprintf(stderr, "recording: %s\n", std::string(status.message()).c_str());
  return 2;
}

}  // namespace

int RunRecording(int argc, char** argv) {
  std::string from, since, output = "member.recording";
  CLI::App app("Retrieves a cluster member's recording for `lockstep replay`.", "lockstep recording");
  app.require_subcommand(1);
  CLI::App* const save = app.add_subcommand(
      "save", "Saves the recording of a running or stopped member as one file. Exit status: 0 saved; 2 error.");
  save->add_option("from", from, "The member's data directory, or the http://HOST:PORT that serves its /metrics")
      ->required();
  save->add_option("--since", since, "Omit data older than this: 2h, 90m, or \"2026-12-19 03:00\" in UTC");
  save->add_option("--output", output, "The output file")->capture_default_str();
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  const absl::StatusOr<int64_t> micros = since.empty() ? 0 : ParseTime(since);
  if (!micros.ok()) return Fail(micros.status());
  if (from.starts_with("https://")) {
    return Fail(
        absl::InvalidArgumentError("https is not supported: download the files listed at URL/recording with curl "
                                   "and concatenate them"));
  }
  const bool is_running = from.starts_with("http://");
  const RecordingSource source = is_running ? UrlSource(from) : DirectorySource(from);
  const auto saved = Save(source, *micros / 1'000'000, output);
  if (!saved.ok()) return Fail(saved.status());
  std::printf("%s: %llu bytes\n", output.c_str(), static_cast<unsigned long long>(*saved));
  if (!std::filesystem::is_regular_file(output)) return 0;  // A pipe cannot be read again.
  if (IsDamaged(output)) std::fprintf(stderr, "recording: warning: the recording is damaged; `replay` shows where\n");
  if (!since.empty()) WarnIfShort(output, *micros);
  if (is_running) MarkIfStuck(source, output);
  return 0;
}

}  // namespace lockstep::cli
