#include "runtime/group/promise_record.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "runtime/crc32c.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kPromiseFileName = "promise";
constexpr std::string_view kPromisePrefix = "lockstep promise, format 1: ";
constexpr uint64_t kPromiseFileBytesMax = 4096;

std::string PromiseText(int64_t micros) {
  const std::string line = absl::StrCat(std::string(kPromisePrefix), micros, " us");
  return absl::StrCat(line, ", crc32c ", absl::Hex(Crc32c(line), absl::kZeroPad8), "\n");
}

absl::StatusOr<int64_t> ReadPromise(Files& files) {
  const auto text = ReadWholeFile(files, kPromiseFileName, kPromiseFileBytesMax);
  if (absl::IsNotFound(text.status())) return 0;
  if (!text.ok()) return text.status();
  const std::string rest = text->substr(std::min(text->size(), kPromisePrefix.size()));
  int64_t micros = 0;
  if (absl::SimpleAtoi(rest.substr(0, rest.find(' ')), &micros) && *text == PromiseText(micros)) return micros;
  return absl::DataLossError(
      "the file 'promise' is damaged, or of a later version: start that version, or delete the file once the node has "
      "been stopped for its former election timeout");
}

}  // namespace

absl::StatusOr<int64_t> PromiseRecord::Cover(const GroupOptions& options) {
  const int64_t promise = LeaseMicrosOf(options) > 0 ? options.driver.election_timeout_micros : 0;
  if (!stored_micros_.has_value()) {
    const absl::StatusOr<int64_t> read = ReadPromise(files_);
    if (!read.ok()) return read.status();
    stored_micros_ = former_micros_ = *read;
    if (former_micros_ > 0) LowerAfter(former_micros_);
  }
  promised_micros_ = std::max(promised_micros_, promise);
  if (promise > stored_micros_) {
    if (const absl::Status status = Store(); !status.ok()) return status;
  }
  // The core itself withholds its vote for one election timeout.
  return former_micros_ > promise ? former_micros_ : 0;
}

absl::Status PromiseRecord::Store() {
  const int64_t micros = std::max(former_micros_, promised_micros_);
  if (stored_micros_ == micros) return absl::OkStatus();
  absl::Status status = ReplaceFile(files_, "", kPromiseFileName, PromiseText(micros));
  // After a failure, the file may hold either value.
  stored_micros_ = status.ok() ? micros : std::min(stored_micros_.value_or(0), micros);
  return status;
}

void PromiseRecord::LowerAfter(int64_t delay_micros) {
  timer_.Set(delay_micros, [this] {
    former_micros_ = 0;
    // A record that stays too high only delays the votes after the next start.
    Store().IgnoreError();
  });
}

}  // namespace lockstep::runtime
