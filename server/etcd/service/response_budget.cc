#include "server/etcd/service/response_budget.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/fields.h"
#include "server/etcd/service/errors.h"

namespace lockstep::runtime {
namespace {

using kvsm::CommandKind;
using kvsm::Error;

// A response of up to this many bytes is built immediately, even if the memory budget for responses is exhausted.
constexpr size_t kSmallBytes = 64 << 10;
// ResponseBudget polls each call's count of unsent bytes at this interval, because the transports do not report when a
// response has been sent.
constexpr int64_t kPollMicros = 5000;

// Returns the cost of copying `bytes` bytes in work units (kvsm::Work), which measure time slices. One unit is about a
// kilobyte.
uint64_t UnitsOf(size_t bytes) { return std::max<uint64_t>(1, bytes >> 10); }

RpcStatus Explained(Error error, const std::string& explanation) {
  RpcStatus status = StatusOf(error);
  absl::StrAppend(&status.text, ": ", explanation);
  return status;
}

}  // namespace

ResponseBudget::ResponseBudget(Clock& clock, Scheduler& scheduler, SliceScheduler& slices,
                               const ServiceOptions& options)
    : clock_(clock),
      slices_(slices),
      limit_(options.response_bytes_max),
      small_bytes_(std::min<size_t>(limit_, options.Threshold(kSmallBytes))),
      timeout_micros_(options.request_timeout_micros),
      poll_(scheduler) {}

size_t ResponseBudget::WriteRoom() const {
  return std::clamp(3 * limit_ - std::min(3 * limit_, used()), small_bytes_, limit_);
}

kvsm::Slice ResponseBudget::FirstSlice(const kvsm::Slice& slice) const {
  return used() < limit_ ? slice : slice.Part(UnitsOf(small_bytes_));
}

// ---- Responses that are being built.

void ResponseBudget::Build(Response response) {
  building_.emplace_hint(building_.end(), ++last_id_, Building{std::move(response)});
  Resume(last_id_);
}

bool ResponseBudget::MayGrow(uint64_t id) const {
  return used() < limit_ || (id == *queue_.begin() && unsent_bytes_ < limit_);
}

bool ResponseBudget::WaitsForConnection(const Building& building) const {
  return building.bytes < small_bytes_ && building.response.call->unsent_bytes() > 0;
}

bool ResponseBudget::WaitsForBudget(uint64_t id, const Building& building) const {
  return building.bytes >= small_bytes_ && !MayGrow(id);
}

void ResponseBudget::Resume(uint64_t id) {
  queue_.insert(id);
  slices_.Later(building_.at(id).response.keys, [this, id](const kvsm::Slice& slice) { return Step(id, slice); });
}

bool ResponseBudget::Step(uint64_t id, const kvsm::Slice& slice) {
  Building& building = building_.at(id);
  const Response& response = building.response;
  const bool ended = response.call->ended();
  if (!ended && (WaitsForConnection(building) || WaitsForBudget(id, building))) {
    if (building.bytes < small_bytes_) queue_.erase(id);
    paused_.push_back(id);
    if (!poll_.is_set()) poll_.Set(kPollMicros, [this] { Poll(); });
    return false;
  }
  if (ended || !response.step(MayGrow(id) ? slice : slice.Part(UnitsOf(small_bytes_)))) {
    if (building.bytes >= small_bytes_ && !paused_.empty()) poll_.Set(0, [this] { Poll(); });
    End(id);
    return false;
  }
  building_bytes_ -= std::exchange(building.bytes, response.bytes());
  building_bytes_ += building.bytes;
  return true;
}

void ResponseBudget::End(uint64_t id) {
  queue_.erase(id);
  building_bytes_ -= building_.extract(id).mapped().bytes;
}

void ResponseBudget::Poll() {
  unsent_bytes_ = 0;
  for (Unsent& unsent : unsent_) {
    const std::shared_ptr<RpcCall> call = unsent.call.lock();
    unsent.bytes = call == nullptr ? 0 : call->unsent_bytes();
    unsent_bytes_ += unsent.bytes;
  }
  std::erase_if(unsent_, [](const Unsent& unsent) { return unsent.bytes == 0; });

  const int64_t now = clock_.ReadMonotonic().micros;
  stalled_since_micros_ = unsent_bytes_ < limit_ ? std::nullopt : std::optional(stalled_since_micros_.value_or(now));
  const bool gives_up = now - stalled_since_micros_.value_or(now) >= timeout_micros_;
  for (const uint64_t id : std::exchange(paused_, {})) {
    const Building& building = building_.at(id);
    if (building.response.call->ended() || !(WaitsForConnection(building) || WaitsForBudget(id, building))) {
      Resume(id);
    } else if (gives_up && WaitsForBudget(id, building)) {
      building.response.give_up();
      End(id);
    } else {
      paused_.push_back(id);
    }
  }
  if (!paused_.empty() || !unsent_.empty()) poll_.Set(kPollMicros, [this] { Poll(); });
}

// ---- Responses that are complete.

void ResponseBudget::CountUnsent(const std::shared_ptr<RpcCall>& call) {
  const size_t bytes = call->unsent_bytes();
  if (bytes <= small_bytes_) return;
  unsent_.push_back({call, bytes});
  unsent_bytes_ += bytes;
  if (!poll_.is_set()) poll_.Set(kPollMicros, [this] { Poll(); });
}

SharedBytes ResponseBudget::Count(SharedBytes reply) {
  if (reply.size() <= small_bytes_) return reply;
  *reply_bytes_ += reply.size();
  const std::shared_ptr<const char> owner(reply.data(),
                                          [reply, counter = reply_bytes_](const char*) { *counter -= reply.size(); });
  return {owner, reply.data(), reply.size()};
}

// ---- Errors.

RpcStatus ResponseBudget::TooLarge() const {
  return Explained(Error::kResponseTooLarge,
                   absl::StrCat("it needs more than ", limit_,
                                " bytes (--max-response-bytes); read the keys in pages, by setting a limit"));
}

RpcStatus ResponseBudget::Exhausted() const {
  return Explained(Error::kTooManyRequests,
                   absl::StrCat("clients have yet to receive ", unsent_bytes_, " bytes of responses and the limit is ",
                                limit_, " (--max-response-bytes); try again later, or read the keys in pages"));
}

RpcStatus ResponseBudget::Omitted(CommandKind kind, const kvsm::Reply& reply, size_t limit) {
  // The first field of the reply's body is a transaction's `succeeded` or a deletion's `deleted`. Protobuf omits that
  // field if it is 0.
  std::string_view body = reply.body;
  kvsm::Field first;
  const uint64_t number = kvsm::TakeField(body, first) ? first.value : 0;
  std::string effect = "the key was written";
  if (kvsm::PlainKind(kind) == CommandKind::kDeleteRange) effect = absl::StrCat(number, " keys were deleted");
  if (kvsm::PlainKind(kind) == CommandKind::kTxn) {
    effect = absl::StrCat("the transaction ran its ", number != 0 ? "success" : "failure", " operations");
  }
  return Explained(Error::kResponseOmitted,
                   absl::StrCat(effect, " and left the store at revision ", reply.revision,
                                "; do not repeat it, but read the keys in pages. A response may take ", limit,
                                " bytes (--max-response-bytes), or less while other large responses are pending"));
}

}  // namespace lockstep::runtime
