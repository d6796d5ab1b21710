#include "runtime/group/promise_record.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"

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

// The host's thread shares this state with the background work that writes the record.
struct PromiseRecord::Stored {
  // Writes the longest promise that may hold, unless the file has it.
  absl::Status Update(Files& files) {
    const std::lock_guard lock(mutex);
    const int64_t wanted = wanted_micros;
    if (micros == wanted) return absl::OkStatus();
    absl::Status status = ReplaceFile(files, "", kPromiseFileName, PromiseText(wanted));
    // After a failure, the file may hold either value.
    micros = status.ok() ? wanted : std::min(micros, wanted);
    return status;
  }

  std::atomic<int64_t> wanted_micros = 0;
  std::mutex mutex;
  int64_t micros = 0;  // The file holds at least this value. `mutex` guards it.
};

absl::StatusOr<int64_t> PromiseRecord::Want(const GroupOptions& options) {
  const int64_t promise = LeaseMicrosOf(options) > 0 ? options.driver.election_timeout_micros : 0;
  if (stored_ == nullptr) {
    const absl::StatusOr<int64_t> read = ReadPromise(files_);
    if (!read.ok()) return read.status();
    stored_ = std::make_shared<Stored>();
    stored_->wanted_micros = stored_->micros = former_micros_ = *read;
    if (former_micros_ > 0) LowerAfter(former_micros_);
  }
  promised_micros_ = std::max(promised_micros_, promise);
  stored_->wanted_micros = std::max(former_micros_, promised_micros_);
  return promise;
}

absl::StatusOr<int64_t> PromiseRecord::Cover(const GroupOptions& options) {
  const absl::StatusOr<int64_t> promise = Want(options);
  if (!promise.ok()) return promise.status();
  if (*promise > covered_micros_) {
    if (const absl::Status status = stored_->Update(files_); !status.ok()) return status;
    covered_micros_ = *promise;
  }
  // The core itself withholds its vote for one election timeout.
  return former_micros_ > *promise ? former_micros_ : 0;
}

void PromiseRecord::CoverInBackground(const GroupOptions& options, Completion done) {
  const absl::StatusOr<int64_t> promise = Want(options);
  if (!promise.ok() || *promise <= covered_micros_) return done(promise.status());
  files_.RunInBackground([&files = files_, stored = stored_] { return stored->Update(files); },
                         lifetime_.Guard([this, micros = *promise, done = std::move(done)](const absl::Status& status) {
                           if (status.ok()) covered_micros_ = std::max(covered_micros_, micros);
                           done(status);
                         }));
}

void PromiseRecord::LowerAfter(int64_t delay_micros) {
  timer_.Set(delay_micros, [this] {
    former_micros_ = 0;
    if (stored_->wanted_micros.exchange(promised_micros_) == promised_micros_) return;
    // A record that stays too high only delays the votes after the next start, so an error is ignored.
    files_.RunInBackground([&files = files_, stored = stored_] { return stored->Update(files); },
                           [](const absl::Status&) {});
  });
}

}  // namespace lockstep::runtime
