#include "server/etcd/service/response_budget.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/fields.h"
#include "server/etcd/service/admit_call.h"
#include "server/etcd/service/errors.h"

namespace lockstep::server {
namespace {

using kvsm::CommandKind;
using kvsm::Error;

// A response of up to this many bytes is built immediately, even if the memory budget for responses is exhausted.
constexpr size_t kSmallBytes = 64 << 10;
// Paused responses are checked at this interval, because the oldest may go on although the account stays short.
constexpr int64_t kPollMicros = 5000;
// This many long reads run at a time.
constexpr uint64_t kLongReads = 16;
// A step adds about this much to a response at most: a slice, and one value.
constexpr size_t kStepBytes = 4 << 20;
// No member accepts a larger request, so no stored pair is larger.
constexpr size_t kPairBytesMax = 128 << 20;

}  // namespace

ResponseBudget::ResponseBudget(runtime::Clock& clock, runtime::Scheduler& scheduler, SliceScheduler& slices,
                               const ServiceOptions& options)
    : clock_(clock),
      slices_(slices),
      options_(options),
      memory_(options.memory),
      small_bytes_(std::min<size_t>(options.response_bytes_max, options.Threshold(kSmallBytes))),
      admission_(clock, scheduler, options.poll_micros(), static_cast<int64_t>(options.Threshold(kLongReads)),
                 /*is_fixed=*/true),
      demand_(memory_, runtime::Account::kResponses, [this] { Poll(); }),
      poll_(scheduler) {}

// Whatever was written can be read.
size_t ResponseBudget::limit() const {
  return std::min<size_t>(options_.response_bytes_max, std::max(memory_->response_bytes_max(), echo_bytes_max()));
}

// A larger message would end its stream at once, and its client would ask for it again for ever.
size_t ResponseBudget::events_limit() const {
  return std::max(std::min(memory_->scale(runtime::Account::kWatches), memory_->unread_bytes_max()), limit());
}

Draft ResponseBudget::DraftStreamed() { return {memory_, std::max(events_limit(), 2 * kPairBytesMax) + kStepBytes}; }

// A reply exists twice while it is copied. It must not overdraw the budget, which would close a connection.
size_t ResponseBudget::WriteRoom() const {
  const size_t largest = limit();
  const auto left_of = [this](size_t extra_bytes) {
    const size_t total =
        memory_->limits().caps[runtime::Account::kResponses] + memory_->allowed_response_bytes() + extra_bytes;
    return total - std::min(total, memory_->used(runtime::Account::kResponses));
  };
  const size_t uncopied = memory_->used(runtime::Account::kResponses) - memory_->held(runtime::Account::kResponses);
  const size_t free = memory_->free_bytes() - std::min(uncopied, memory_->free_bytes());
  const size_t left =
      std::min({left_of(2 * largest) / 2, free / 2, left_of(std::max(largest, memory_->limits().response_bytes_max))});
  return std::clamp(left, std::min(small_bytes_, largest), largest);
}

kvsm::Slice ResponseBudget::FirstSlice(const kvsm::Slice& slice) const {
  return admission_.is_idle() && !is_tight() ? slice : slice.Part(small_units());
}

bool ResponseBudget::MayAnswerAtOnce(size_t bytes) const {
  return bytes <= std::max(small_bytes_, memory_->passing_bytes(runtime::Account::kResponses)) || !is_tight();
}

// ---- Responses that are being built.

void ResponseBudget::Build(Response response) {
  if (response.omit != nullptr) return Begin(std::move(response), nullptr);
  const std::shared_ptr<RpcControl> call = response.call;
  call->OnExecute();
  AdmitCall(admission_, options_, call, /*bytes=*/0,
            [this, response = std::move(response)](const runtime::AdmissionQueue::Turn& turn) mutable {
              Begin(std::move(response), turn);
            });
}

void ResponseBudget::AwaitConnection(std::shared_ptr<RpcControl> call, std::function<void()> retry) {
  short_reads_.emplace_back(std::move(call), std::move(retry));
  if (!poll_.is_set()) poll_.Set(kPollMicros, [this] { Poll(); });
}

void ResponseBudget::Begin(Response response, runtime::AdmissionQueue::Turn turn) {
  building_.emplace_hint(building_.end(), ++last_id_,
                         Building{std::move(response), DraftStep(), std::move(turn), clock_.ReadMonotonic().micros});
  Resume(last_id_);
}

// Unfinished responses that shared all of the room could leave none of them enough to finish.
bool ResponseBudget::is_tight() const {
  const size_t unfinished = memory_->used(runtime::Account::kResponses) - memory_->held(runtime::Account::kResponses);
  return unfinished >= memory_->scale(runtime::Account::kResponses) / 2 ||
         memory_->is_short(runtime::Account::kResponses);
}

bool ResponseBudget::MayGrow(uint64_t id) const {
  if (!is_tight()) return true;
  if ((!queue_.empty() && id > *queue_.begin()) || memory_->free_bytes() == 0) return false;
  const size_t unread = memory_->held(runtime::Account::kResponses);
  const size_t scale = memory_->scale(runtime::Account::kResponses);
  if (memory_->is_capped(runtime::Account::kResponses))
    return unread - memory_->allowed_response_bytes() < memory_->limits().caps[runtime::Account::kResponses] / 2;
  return unread < scale / 8 || memory_->room(runtime::Account::kResponses) > scale / 4;
}

bool ResponseBudget::WaitsForConnection(const Building& building) const {
  return building.draft.charged_bytes() < small_bytes_ && building.response.call->unsent_bytes() > 0;
}

bool ResponseBudget::WaitsForBudget(uint64_t id, const Building& building) const {
  return (!MayAnswerAtOnce(building.draft.charged_bytes() + 1) || building.response.is_large) && !MayGrow(id);
}

bool ResponseBudget::GivesWay(uint64_t id, const Building& building) const {
  const auto is_late = [now = clock_.ReadMonotonic().micros](const Building& any) {
    const std::optional<int64_t>& timeout = any.response.call->metadata().timeout_micros;
    return timeout.has_value() && now - any.since_micros > *timeout / 4;
  };
  return building.response.omit == nullptr && is_late(building) &&
         std::any_of(running_.begin(), running_.lower_bound(id),
                     [&](uint64_t older) { return is_late(building_.at(older)); });
}

void ResponseBudget::Resume(uint64_t id) {
  queue_.insert(id);
  running_.insert(id);
  slices_.Later(building_.at(id).response.keys, [this, id](const kvsm::Slice& slice) {
    if (Continue(id, slice)) return true;
    running_.erase(id);
    return false;
  });
}

bool ResponseBudget::Continue(uint64_t id, const kvsm::Slice& slice) {
  Building& building = building_.at(id);
  const Response& response = building.response;
  if (response.call->ended()) {
    if (building.turn != nullptr) building.turn->Finish(/*is_delivered=*/false);
  } else if (const bool is_congested = WaitsForConnection(building);
             is_congested || WaitsForBudget(id, building) || GivesWay(id, building)) {
    // A read that gives way pauses too, or it would keep the thread busy while the older one waits for the disk.
    // A read that waits for the budget keeps its turn, because the next one would take memory only to wait too.
    if (is_congested) {
      queue_.erase(id);
      building.turn = nullptr;
    }
    paused_.push_back(id);
    if (!poll_.is_set()) poll_.Set(kPollMicros, [this] { Poll(); });
    return false;
  } else if (response.step(MayGrow(id) ? slice : slice.Part(small_units()), building.draft)) {
    if (building.draft.fits()) return true;
    End(id, TooLarge());
    return false;
  }
  End(id);
  return false;
}

void ResponseBudget::End(uint64_t id, const RpcStatus& why) {
  queue_.erase(id);
  const auto ended = building_.extract(id);
  const Response& response = ended.mapped().response;
  if (!why.ok()) response.omit != nullptr ? response.omit() : response.call->Finish(why);
  if (!paused_.empty()) poll_.Set(0, [this] { Poll(); });
}

void ResponseBudget::Poll() {
  for (auto& [call, retry] : std::exchange(short_reads_, {})) {
    if (call->ended()) continue;
    call->unsent_bytes() == 0 ? retry() : AwaitConnection(std::move(call), std::move(retry));
  }
  for (const uint64_t id : std::exchange(paused_, {})) {
    const Building& building = building_.at(id);
    const bool waits_for_budget = WaitsForBudget(id, building);
    if (building.response.call->ended() || !(waits_for_budget || WaitsForConnection(building))) {
      Resume(id);
    } else {
      paused_.push_back(id);
      if (waits_for_budget) demand_.MayProduce();
    }
  }
  if (paused_.empty()) return demand_.StopWaiting();
  poll_.Set(kPollMicros, [this] { Poll(); });
}

// ---- Responses that are complete.

runtime::SharedBytes ResponseBudget::Count(runtime::SharedBytes reply) {
  if (reply.size() <= small_bytes_) return reply;
  const auto counted = std::make_shared<std::pair<runtime::SharedBytes, runtime::MemoryCharge>>(
      reply, runtime::MemoryCharge(memory_, runtime::Account::kResponses));
  counted->second.Set(reply.size());
  return {std::shared_ptr<const char>(counted, reply.data()), reply.data(), reply.size()};
}

// ---- Errors.

RpcStatus ResponseBudget::TooLarge() const {
  memory_->Count(runtime::MemoryStrike::kResponseTooLarge, runtime::Account::kResponses);
  return Explained(Error::kResponseTooLarge,
                   absl::StrCat("it needs more than ", limit(),
                                " bytes (--max-response-bytes); read the keys in pages, by setting a limit"));
}

RpcStatus ResponseBudget::Omitted(CommandKind kind, const kvsm::Reply& reply, size_t limit) const {
  memory_->Count(runtime::MemoryStrike::kResponseTooLarge, runtime::Account::kResponses);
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

}  // namespace lockstep::server
