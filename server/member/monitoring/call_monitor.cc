#include "server/member/monitoring/call_monitor.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

// Neither one burst nor a few impatient clients make a member unready.
constexpr int kBadPeriodsMin = 3;
constexpr int kDroppedCallsMin = 100;
constexpr int kQuietPeriodsMax = 5;
constexpr std::array<const char*, kCallPhaseNames.size()> kPhaseChecks = {
    "the load and the free memory: the call waited behind others, or for the rest of its request", "this member's disk",
    "whether there is a leader, the other members' disks, and the network between members",
    "the size of this request and of those before it, and the CPU",
    "the size of the response, and whether the client reads it"};

// Entries are applied in order, so all calls wait for what the oldest one that is not applied waits for.
CallPhase BottleneckOf(const State& state) {
  const Index next = state.applied_index + 1;
  if (next > state.log.last_index()) return CallPhase::kReplication;
  if (next > state.storage.durable_index) return CallPhase::kLog;
  return next > state.commit_index ? CallPhase::kReplication : CallPhase::kApplying;
}

// Returns true if a call failed through no fault of its client. One that gives up at once has only itself to blame.
bool IsServerFailure(const RpcStatus& status, bool is_slow) {
  switch (status.code) {
    case RpcCode::kCancelled:
    case RpcCode::kDeadlineExceeded:
      return is_slow;
    case RpcCode::kResourceExhausted:
    case RpcCode::kInternal:
      return !absl::StartsWith(status.text, "grpc:");  // The transport rejects malformed and oversized messages.
    case RpcCode::kUnavailable:
    case RpcCode::kDataLoss:
      return true;
    default:
      return false;
  }
}

// Returns true if the member has decided against a call. Any other error means that it could not get the call done.
bool IsRefusal(const RpcStatus& status) {
  if (status.code == RpcCode::kInternal) return absl::StartsWith(status.text, "grpc:");
  return status.code != RpcCode::kCancelled && status.code != RpcCode::kDeadlineExceeded &&
         status.code != RpcCode::kUnavailable;
}

// Returns the text of an error, unless that may quote the request.
std::string ReasonOf(const RpcStatus& status) {
  const bool is_fixed = absl::StartsWith(status.text, "etcdserver: ") || absl::StartsWith(status.text, "lockstep: ");
  if (status.code == RpcCode::kInvalidArgument && !is_fixed) return "the request is malformed";
  if (status.code == RpcCode::kUnimplemented && !is_fixed) return "the method or one of its options is not supported";
  return status.code == RpcCode::kCancelled ? "the client gave up waiting" : status.text;
}

}  // namespace

void CallMonitor::Period::AddRefusals(const std::string& reason, int64_t calls) {
  constexpr size_t kReasonsMax = 8;
  refusals[refusals.size() < kReasonsMax || refusals.contains(reason) ? reason : "other reasons"] += calls;
}

CallMonitor::CallMonitor(const LogLines& log, int64_t unit_micros, HttpCounters& counters)
    : unit_micros_(unit_micros),
      counters_(counters),
      slow_(log, unit_micros, "slow request"),
      failing_(log, unit_micros, "failed calls") {
  counters_.on_closed = [this](const CallMeter& call, const RpcStatus& status) { OnClosed(call, status); };
  counters_.on_unmetered = std::bind_front(&CallMonitor::Count, this);
}

void CallMonitor::Poll(int64_t now_micros, const State& state) {
  counters_.bottleneck = BottleneckOf(state);
  const CallMeter* oldest = nullptr;
  for (CallMeter* call : counters_.open) {
    call->Sample(now_micros);
    if (oldest == nullptr || call->micros() > oldest->micros()) oldest = call;
  }
  // A call that ends a little later than the limit is reported then, with all of its phases.
  if (oldest != nullptr && oldest->micros() > 2 * unit_micros_) ReportSlow(*oldest, nullptr);
  // Without a leader, a quiet time shows only that the clients have stopped calling.
  if (state.leader == kNoNode) return;
  slow_.Poll(now_micros);
  failing_.Poll(now_micros);
}

void CallMonitor::Count(const RpcStatus& status, int64_t calls, int64_t micros) {
  runtime::ServiceSummary& summary = period_.summary;
  summary.calls += calls;
  summary.slowest_micros = std::max(summary.slowest_micros, micros);
  // A client that cancels a call at once no longer wants its result.
  if (status.ok() || (status.code == RpcCode::kCancelled && micros <= runtime::Baseline::Floor(unit_micros_))) return;
  summary.failed += calls;
  if (IsRefusal(status)) return period_.AddRefusals(ReasonOf(status), calls);
  summary.error = ReasonOf(status);
}

void CallMonitor::OnClosed(const CallMeter& call, const RpcStatus& status) {
  Count(status, 1, call.micros());
  ++metered_;
  const bool is_slow = call.micros() > runtime::Baseline::Ceiling(unit_micros_);
  const bool has_failed = IsServerFailure(status, call.micros() > runtime::Baseline::Floor(unit_micros_));
  const bool is_dropped = has_failed && call.is_waiting();
  if (is_slow) ReportSlow(call, &status);
  if (is_dropped || (is_slow && call.longest_phase() == CallPhase::kWaiting)) ++period_.summary.queued;
  if (!has_failed) return;
  ++failed_;
  error_ = ReasonOf(status);
  dropped_ += is_dropped ? 1 : 0;
  dropped_in_period_ += is_dropped ? 1 : 0;
}

void CallMonitor::ReportSlow(const CallMeter& call, const RpcStatus* status) {
  slow_.Observe(call.begun_micros(), call.begun_micros() + call.micros(), [&] {
    Symptom::Fields fields = {{"method", std::string(call.method())},
                              {status != nullptr ? "took" : "unfinished-after", SecondsText(call.micros())}};
    for (size_t i = 0; i < kCallPhaseNames.size(); ++i) {
      fields.emplace_back(kCallPhaseNames[i], SecondsText(call.micros_in(static_cast<CallPhase>(i))));
    }
    if (const std::string& client = call.metadata().peer_address; !client.empty())
      fields.push_back(LogLines::Private("client", client));
    if (status != nullptr && !status->ok()) fields.push_back(LogLines::Private("error", status->text));
    fields.emplace_back("check", kPhaseChecks[static_cast<size_t>(call.longest_phase())]);
    return fields;
  });
}

CallMonitor::Period CallMonitor::EndPeriod(int64_t from_micros, int64_t now_micros) {
  const int64_t dropped = std::exchange(dropped_in_period_, 0);
  const int64_t calls = std::exchange(metered_, 0), failed = std::exchange(failed_, 0);
  const bool is_bad = 2 * dropped > calls;
  overrun_ = {overrun_.calls + calls, overrun_.dropped + dropped, overrun_.bad_periods + (is_bad ? 1 : 0),
              is_bad ? 0 : overrun_.periods_since_bad + 1};
  if (2 * overrun_.dropped <= overrun_.calls || overrun_.periods_since_bad > kQuietPeriodsMax) overrun_ = {};
  if (failed > 0) {
    // A period that a stop has cut short counts as a whole one, or its failures would be too brief to log.
    failing_.Observe(std::min(from_micros, now_micros - unit_micros_), now_micros, [&] {
      return Symptom::Fields{
          {"failed", absl::StrCat(failed)},
          {"refused-or-dropped", absl::StrCat(dropped)},
          {"of", absl::StrCat(calls)},
          {"within", SecondsText(now_micros - from_micros)},
          {"error", error_},
          {"check", dropped > 0 ? "the load and the free memory, unless a line before names a slow disk or member"
                                : "the error, and the warnings before this line"}};
    });
  }
  return std::exchange(period_, {});
}

std::string CallMonitor::Overload() const {
  if (overrun_.bad_periods < kBadPeriodsMin || overrun_.dropped < kDroppedCallsMin) return "";
  return "overloaded: most calls are refused, or expire before their turn";
}

}  // namespace lockstep::server
