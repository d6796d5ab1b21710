#include "traces/recording_reader.h"

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "traces/format.h"
#include "traces/frame.h"

namespace lockstep::traces {
namespace {

constexpr size_t kScanBytes = 1 << 16;

std::vector<std::string> FilesIn(const std::filesystem::path& directory) {
  std::vector<std::string> files;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(directory, failed), end; !failed && at != end; at.increment(failed)) {
    if (at->path().extension() == kRecordingSuffix) files.push_back(at->path().string());
  }
  std::sort(files.begin(), files.end());
  return files;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> RecordingFiles(const std::string& path) {
  std::error_code failed;
  if (!std::filesystem::exists(path, failed))
    return absl::NotFoundError(absl::StrCat("no such file or directory: ", path));
  if (!std::filesystem::is_directory(path, failed)) return std::vector<std::string>{path};
  std::vector<std::string> files = FilesIn(path);
  for (const char* below : {"recording", "member/recording"}) {
    if (files.empty()) files = FilesIn(std::filesystem::path(path) / below);
  }
  for (const std::string& file : files) {
    if (file.find('\n', path.size()) == std::string::npos) continue;
    return absl::InvalidArgumentError(path + " has a file with a newline in its name; rename that file");
  }
  if (!files.empty()) return files;
  return absl::NotFoundError(absl::StrCat(path, " holds no recording: expected files *", std::string(kRecordingSuffix),
                                          " in it or in its subdirectory `recording`"));
}

bool IsRecording(const std::string& path) {
  std::error_code failed;
  if (std::filesystem::is_directory(path, failed)) return true;
  // The file name suffix identifies a recording even if the file's beginning is corrupt.
  if (std::filesystem::path(path).extension() == kRecordingSuffix) return std::filesystem::exists(path, failed);
  std::ifstream file(path, std::ios::binary);
  std::string beginning(kMagic.size(), '\0');
  if (!file.read(beginning.data(), static_cast<std::streamsize>(beginning.size())) || beginning != kMagic) return false;
  RecordingReader reader({path});
  proto::Record record;
  const auto read = reader.Next(&record);
  return read.ok() && *read && record.header().has_recording();
}

bool HasWrongLength(std::string_view rest, uint32_t checksum) {
  uint32_t crc = 0;
  for (const char& byte : rest) {
    crc = ExtendCrc32c(crc, {&byte, 1});
    if (crc == checksum) return true;
  }
  return false;
}

RecordingReader::RecordingReader(std::vector<std::string> files) {
  for (std::string& file : files) files_.push_back({std::move(file)});
}

RecordingReader RecordingReader::OfPieces(std::vector<RecordingPiece> pieces) {
  RecordingReader reader(std::vector<std::string>{});
  reader.files_ = std::move(pieces);
  return reader;
}

absl::StatusOr<bool> RecordingReader::Next(proto::Record* record) {
  absl::StatusOr<bool> read = ReadHere(record);
  if (read.ok() || absl::IsNotFound(read.status())) return read;
  // After an error, reading resumes at the next of the concatenated rotating files. The search for it starts at
  // `scan_from_`, because reading an incomplete record may have consumed the beginning of that file.
  const uint64_t end = offset_;
  const bool more = SkipToNextFile(scan_from_);
  if (absl::IsOutOfRange(read.status())) return read;
  if (more && offset_ < end) {
    return absl::OutOfRangeError(absl::StrCat(std::string(read.status().message()), ", or truncated"));
  }
  return absl::Status(read.status().code(),
                      absl::StrCat(read.status().message(), " (", offset_ - record_offset_, " bytes skipped)"));
}

absl::StatusOr<bool> RecordingReader::ReadHere(proto::Record* record) {
  while (!in_.is_open() || offset_ >= files_[opened_ - 1].end || in_.peek() == std::ifstream::traits_type::eof()) {
    if (opened_ == files_.size()) return false;
    if (!OpenNext()) return absl::NotFoundError(absl::StrCat("cannot open ", files_[opened_ - 1].file));
  }
  record_offset_ = offset_;
  scan_from_ = offset_ + 1;
  std::string head = Read(kFrameHeaderBytes);
  if (wants_header_ || kMagic.starts_with(head)) {
    if (absl::Status status = ReadFirstLine(); !status.ok()) return status;
    record_offset_ = scan_from_ = offset_;
    head = Read(kFrameHeaderBytes);
    wants_header_ = true;
  }
  if (head.size() < kFrameHeaderBytes) return absl::OutOfRangeError(absl::StrCat(Place(), ": the file is truncated"));
  const uint32_t size = LoadLittle<uint32_t>(&head[0]);
  if (size > kRecordBytesMax) return Damage(absl::StrCat("a record of ", size, " bytes"));
  const std::string body = Read(size);
  if (body.size() < size && HasWrongLength(body, LoadLittle<uint32_t>(&head[4]))) {
    return Damage("the record's length is wrong");
  }
  if (body.size() < size) return absl::OutOfRangeError(absl::StrCat(Place(), ": the file is truncated"));
  if (Crc32c(body) != LoadLittle<uint32_t>(&head[4])) return Damage("the checksum does not match");
  if (!record->ParseFromString(body)) return Damage("expected a Record of trace.proto, found other bytes");
  if (wants_header_ != record->has_header() || (record->has_header() && !record->header().has_recording())) {
    return Damage(wants_header_ ? "expected the header of a recording" : "a second header");
  }
  wants_header_ = false;
  return true;
}

// Verifies the format's first line (magic string and version). Rewinds first, because the caller has already read a
// part of that line.
absl::Status RecordingReader::ReadFirstLine() {
  const std::string expected = FirstLine();
  in_.clear();
  in_.seekg(static_cast<std::streamoff>(record_offset_));
  offset_ = record_offset_;
  const std::string line = Read(expected.size());
  if (line == expected) return absl::OkStatus();
  if (line.size() < expected.size() && expected.starts_with(line)) {
    return absl::OutOfRangeError(absl::StrCat(Place(), ": the file is truncated"));
  }
  if (line.starts_with(kMagic) && line[kMagic.size()] >= '0' && line[kMagic.size()] <= '9') {
    return absl::UnimplementedError(absl::StrCat(Place(), ": unsupported format version; this program reads version ",
                                                 kFormatVersion, ". Use the program that wrote it"));
  }
  return Damage(absl::StrCat("expected the line \"", expected.substr(0, expected.size() - 1), "\""));
}

bool RecordingReader::SkipToNextFile(uint64_t from) {
  const std::string wanted = FirstLine();
  in_.clear();
  in_.seekg(static_cast<std::streamoff>(from));
  offset_ = from;
  wants_header_ = true;
  std::string seen;
  while (true) {
    const std::string more = Read(kScanBytes);
    if (more.empty()) break;
    seen += more;
    if (const size_t at = seen.find(wanted); at != std::string::npos) {
      offset_ = offset_ - seen.size() + at;
      in_.clear();
      in_.seekg(static_cast<std::streamoff>(offset_));
      return true;
    }
    seen.erase(0, seen.size() - std::min(seen.size(), wanted.size()));
  }
  in_.close();
  return false;
}

bool RecordingReader::OpenNext() {
  in_.close();
  in_.clear();
  const RecordingPiece& piece = files_[opened_++];
  in_.open(piece.file, std::ios::binary);
  if (piece.begin != 0) in_.seekg(static_cast<std::streamoff>(piece.begin));
  offset_ = record_offset_ = piece.begin;
  wants_header_ = true;
  return in_.is_open();
}

std::string RecordingReader::Read(size_t bytes) {
  bytes = std::min<uint64_t>(bytes, files_[opened_ - 1].end - std::min(offset_, files_[opened_ - 1].end));
  std::string read(bytes, '\0');
  in_.read(read.data(), static_cast<std::streamsize>(bytes));
  read.resize(static_cast<size_t>(in_.gcount()));
  offset_ += read.size();
  return read;
}

std::string RecordingReader::Place() const {
  return absl::StrCat(opened_ == 0 ? "" : files_[opened_ - 1].file, ": byte ", record_offset_);
}

absl::Status RecordingReader::Damage(const std::string& what) const {
  return absl::DataLossError(absl::StrCat(Place(), ": ", what, ": the file is damaged"));
}

}  // namespace lockstep::traces
