#include "traces/shared_recording.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "base/varint.h"
#include "traces/frame.h"
#include "traces/recording_reader.h"
#include "traces/shared_recording_format.h"
#include "traces/trace.pb.h"

namespace lockstep::traces {
namespace {

constexpr int kInputsPerRecord = 1024;
constexpr size_t kDamageReportsMax = 100;

std::string ReadAt(std::ifstream& in, uint64_t offset, size_t size) {
  std::string bytes(size, '\0');
  in.clear();
  in.seekg(static_cast<std::streamoff>(offset));
  in.read(bytes.data(), static_cast<std::streamsize>(size));
  bytes.resize(static_cast<size_t>(in.gcount()));
  return bytes;
}

// A saved recording is a concatenation of rotating files (ring files). Returns the offset of the first one that begins
// at or after `offset`.
std::optional<uint64_t> FindRingFile(std::ifstream& in, uint64_t offset) {
  constexpr size_t kScanBytes = 1 << 16;
  for (;; offset += kScanBytes) {
    const std::string window = ReadAt(in, offset, kScanBytes + kSharedRecordingLine.size());
    if (const size_t at = window.find(kSharedRecordingLine); at != std::string::npos) return offset + at;
    if (window.size() <= kScanBytes) return std::nullopt;
  }
}

bool ParseInput(SharedEntryKind kind, std::string_view bytes, proto::Input& input) {
  if (kind == SharedEntryKind::kStep) return input.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  bool is_valid = true;
  const auto take = [&] {
    uint64_t number = 0;
    is_valid = TakeVarint(bytes, number) && is_valid;
    return number;
  };
  input.set_now_micros(static_cast<int64_t>(take()));
  input.set_now_error_micros(static_cast<int64_t>(take()));
  if (kind == SharedEntryKind::kHeartbeatTimeout) {
    input.mutable_heartbeat_timeout();
    return is_valid && bytes.empty();
  }
  proto::Message& message = *input.mutable_receive()->mutable_message();
  for (proto::NodeId* const id : {message.mutable_source(), message.mutable_dest()}) {
    id->set_number(static_cast<uint32_t>(take()));
    id->set_incarnation(static_cast<uint32_t>(take()));
  }
  message.set_term(take());
  if (kind == SharedEntryKind::kHeartbeat) {
    message.mutable_heartbeat()->set_commit_index(take());
    message.mutable_heartbeat()->set_round(take());
  } else {
    message.mutable_heartbeat_reply()->set_round(take());
  }
  return is_valid && bytes.empty();
}

class Extractor {
 public:
  Extractor(uint64_t group, std::ostream& out) : group_(group), out_(out) {}

  absl::Status ReadFile(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    if (!in) return absl::UnavailableError(absl::StrCat("cannot open ", path));
    const std::string line = ReadAt(in, 0, kSharedRecordingLine.size());
    if (line.size() == kSharedRecordingLine.size() && line != kSharedRecordingLine &&
        line.starts_with(kSharedRecordingMagic) && line.back() == '\n' && line[line.size() - 2] > '1' &&
        line[line.size() - 2] <= '9') {
      return absl::UnimplementedError(
          absl::StrCat(path, " has a format version above 1: use the program that wrote it"));
    }
    // A prefix of the expected first line is not damage, because a crash can truncate the file within that line.
    if (!kSharedRecordingLine.starts_with(line)) Damage(path, 0, "this is not the first line of a shared recording");
    for (std::optional<uint64_t> begin = FindRingFile(in, 0); begin.has_value();) {
      begin = ReadFrames(in, path, *begin + kSharedRecordingLine.size());
    }
    return in.bad() ? absl::UnavailableError(absl::StrCat("cannot read ", path)) : absl::OkStatus();
  }

  ExtractedGroup Finish() {
    EndInputs();
    return std::move(result_);
  }

 private:
  // Reads the frames of one of the recording's rotating files, and returns the offset at which the next file begins.
  std::optional<uint64_t> ReadFrames(std::ifstream& in, const std::string& path, uint64_t offset) {
    while (true) {
      const std::string head = ReadAt(in, offset, kFrameHeaderBytes);
      if (head.size() < kFrameHeaderBytes) return std::nullopt;
      if (kSharedRecordingLine.starts_with(head)) return FindRingFile(in, offset);
      const auto size = LoadLittle<uint32_t>(head.data());
      const std::string entries = ReadAt(in, offset + head.size(), size <= kSharedFrameBytesMax ? size : 0);
      const bool is_whole = entries.size() == size;
      const bool is_intact = is_whole && Crc32c(entries) == LoadLittle<uint32_t>(head.data() + 4);
      if (is_intact && ReadEntries(entries)) {
        offset += head.size() + size;
        continue;
      }
      // In a saved recording, the next rotating file may begin inside a truncated frame.
      const bool is_truncated =
          !is_intact &&
          ((!is_whole && size <= kSharedFrameBytesMax) ||
           FindRingFile(in, offset).value_or(UINT64_MAX) < offset + head.size() + entries.size()) &&
          !HasWrongLength(entries, LoadLittle<uint32_t>(head.data() + 4));
      Damage(path, offset,
             is_intact      ? "a frame has an entry that is not valid"
             : is_truncated ? "the file is truncated, as after a crash"
                            : "the checksum does not match",
             is_truncated);
      return FindRingFile(in, offset);
    }
  }

  bool ReadEntries(std::string_view entries) {
    while (!entries.empty()) {
      const auto kind = static_cast<SharedEntryKind>(entries.front());
      entries.remove_prefix(1);
      uint64_t group = 0;
      uint64_t step = 0;
      uint64_t size = 0;
      if (!TakeVarint(entries, group) || !TakeVarint(entries, step) || !TakeVarint(entries, size) ||
          size > entries.size() || !ReadEntry(kind, group, step, entries.substr(0, size))) {
        return false;
      }
      entries.remove_prefix(size);
    }
    return true;
  }

  bool ReadEntry(SharedEntryKind kind, uint64_t group, uint64_t step, std::string_view bytes) {
    switch (kind) {
      case SharedEntryKind::kStep:
      case SharedEntryKind::kHeartbeatTimeout:
      case SharedEntryKind::kHeartbeat:
      case SharedEntryKind::kHeartbeatReply:
        return group != group_ || ReadStep(kind, step, bytes);
      case SharedEntryKind::kRecord:
        return ReadRecord(group, bytes);
      case SharedEntryKind::kDigest:
        return group != group_ || ReadDigest(step, bytes);
    }
    return false;
  }

  bool ReadStep(SharedEntryKind kind, uint64_t step, std::string_view bytes) {
    if (bytes.empty()) return false;
    // If steps are missing, skip the following ones until the recording holds the node's complete state again.
    if (step != step_ + 1) is_replayable_ = false;
    if (!is_replayable_) return true;
    proto::Input input;
    if (!ParseInput(kind, bytes.substr(1), input)) return false;
    if (inputs_.inputs().inputs_size() >= kInputsPerRecord) EndInputs();
    if (!inputs_.has_inputs()) inputs_.mutable_inputs()->set_first_step(step);
    *inputs_.mutable_inputs()->add_inputs() = std::move(input);
    inputs_.mutable_inputs()->mutable_checks()->push_back(bytes.front());
    step_ = step;
    return true;
  }

  bool ReadDigest(uint64_t step, std::string_view bytes) {
    if (bytes.size() != 3 * sizeof(uint64_t)) return false;
    if (!is_replayable_ || step != step_ || !inputs_.has_inputs()) return true;
    proto::Inputs& inputs = *inputs_.mutable_inputs();
    inputs.set_wall_millis(static_cast<int64_t>(LoadLittle<uint64_t>(bytes.data())));
    inputs.set_digest_high(LoadLittle<uint64_t>(bytes.data() + 8));
    inputs.set_digest_low(LoadLittle<uint64_t>(bytes.data() + 16));
    EndInputs();
    return true;
  }

  bool ReadRecord(uint64_t group, std::string_view bytes) {
    proto::Record record;
    if (!record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return false;
    if (record.has_header()) result_.groups.insert(group);
    if (group != group_ && group != 0) return true;
    EndInputs();
    if (record.has_header()) {
      is_replayable_ = true;
      step_ = record.header().recording().steps();
      out_ << FirstLine();
    }
    if (is_replayable_) Write(record);
    if (record.note().kind() == proto::NOTE_KIND_STOPPED) is_replayable_ = false;
    return true;
  }

  void EndInputs() {
    if (inputs_.has_inputs()) Write(inputs_);
    inputs_.Clear();
  }

  void Write(const proto::Record& record) {
    std::string frame;
    if (const absl::Status status = AppendFrame(record, &frame); !status.ok()) {
      Damage("group " + std::to_string(group_), 0, absl::StrCat("a record has ", status.message()));
    }
    out_ << frame;
  }

  void Damage(const std::string& path, uint64_t offset, const std::string& what, bool is_truncated = false) {
    result_.is_corrupt = result_.is_corrupt || !is_truncated;
    is_replayable_ = false;
    if (result_.damage.size() < kDamageReportsMax) {
      result_.damage.push_back(absl::StrCat(path, ": byte ", offset, ": ", what));
    }
  }

  const uint64_t group_;
  std::ostream& out_;
  ExtractedGroup result_;
  proto::Record inputs_;        // Buffers the steps that have not been written yet.
  uint64_t step_ = 0;           // Holds the number of the last step that was read.
  bool is_replayable_ = false;  // This is true if no step is missing since the last complete state.
};

}  // namespace

bool IsSharedRecording(const std::string& path) {
  const auto files = RecordingFiles(path);
  return files.ok() && std::ranges::any_of(*files, [](const std::string& file) {
           // Skip anything but regular files, because probing a pipe would consume its data.
           if (std::error_code error; !std::filesystem::is_regular_file(file, error)) return false;
           std::ifstream in(file, std::ios::binary);
           return ReadAt(in, 0, kSharedRecordingMagic.size()) == kSharedRecordingMagic;
         });
}

absl::StatusOr<ExtractedGroup> ExtractGroup(const std::string& path, uint64_t group, std::ostream& out) {
  const auto files = RecordingFiles(path);
  if (!files.ok()) return files.status();
  Extractor extractor(group, out);
  for (const std::string& file : *files) {
    if (absl::Status status = extractor.ReadFile(file); !status.ok()) return status;
  }
  ExtractedGroup result = extractor.Finish();
  if (!out.flush()) return absl::UnavailableError(absl::StrCat("cannot write the recording of group ", group));
  return result;
}

}  // namespace lockstep::traces
