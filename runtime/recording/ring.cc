#include "runtime/recording/ring.h"

#include <cctype>
#include <cstdio>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "traces/recording_reader.h"

namespace lockstep::runtime {
std::string Ring::PathOf(const std::string& directory, uint64_t number) {
  char name[24];
  std::snprintf(name, sizeof(name), "%012llu", static_cast<unsigned long long>(number));
  return absl::StrCat(directory, "/", name, traces::kRecordingSuffix);
}

absl::Status Ring::FindFiles() {
  if (absl::Status status = files_.MakeDirectory(directory_); !status.ok()) return status;
  const auto names = files_.List(directory_);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    uint64_t number = 0;
    if (!absl::SimpleAtoi(name.substr(0, name.find('.')), &number) || PathOf(number) != directory_ + "/" + name) {
      continue;
    }
    const auto file = files_.Open(PathOf(number), OpenMode::kRead);
    if (!file.ok()) return file.status();
    const auto bytes = (*file)->Size();
    if (!bytes.ok()) return bytes.status();
    entries_.push_back({number, *bytes});
    bytes_ += *bytes;
  }
  found_ = true;
  return absl::OkStatus();
}

absl::Status Ring::MakeRoom(uint64_t more) {
  while (entries_.size() > (file_ != nullptr ? 1 : 0) && bytes_ + more > bytes_max_) {
    const Entry oldest = entries_.front();
    absl::Status status = files_.Remove(PathOf(oldest.number));
    if (!status.ok() && !absl::IsNotFound(status)) return status;
    entries_.pop_front();
    bytes_ -= oldest.bytes;
  }
  if (bytes_ + more <= bytes_max_) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat("a recording of ", bytes_max_, " bytes has no room for ", more));
}

absl::Status Ring::BeginFile() {
  file_ = nullptr;
  if (!found_) {
    entries_.clear();
    bytes_ = 0;
    if (absl::Status status = FindFiles(); !status.ok()) return status;
  }
  const uint64_t number = file_number() + 1;
  if (absl::Status status = MakeRoom(bytes_max_ / kFilesMin); !status.ok()) return status;
  auto file = files_.Open(PathOf(number), OpenMode::kCreate);
  if (!file.ok()) return file.status();
  file_ = *std::move(file);
  is_name_synced_ = false;
  entries_.push_back({number, 0});
  return absl::OkStatus();
}

absl::Status Ring::Append(std::string_view bytes) {
  if (file_ == nullptr) return absl::FailedPreconditionError("the recording's file was abandoned after an error");
  absl::Status status = MakeRoom(bytes.size());
  if (status.ok()) status = file_->Write(file_bytes(), bytes);
  if (!status.ok()) {
    file_ = nullptr;
    // The failed write may have stored some bytes, so the file sizes must be read from disk again.
    found_ = false;
    return status;
  }
  entries_.back().bytes += bytes.size();
  bytes_ += bytes.size();
  return absl::OkStatus();
}

absl::Status Ring::Sync() {
  if (file_ == nullptr) return absl::OkStatus();
  absl::Status status = file_->Sync();
  if (status.ok() && !std::exchange(is_name_synced_, true)) status = files_.SyncDirectory(directory_);
  if (!status.ok()) file_ = nullptr;
  return status;
}

}  // namespace lockstep::runtime
