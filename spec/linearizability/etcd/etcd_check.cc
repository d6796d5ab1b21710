#include "spec/linearizability/etcd/etcd_check.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/etcd/etcd_model.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/model_check.h"
#include "spec/linearizability/one_line.h"

namespace lockstep::linearizability::etcd {
namespace {

using format::EtcdOperation;
using Response = EtcdOperation::Response;

// Splits each read of a past revision in two. One half stays in place and checks the response header, which
// reports the store's current revision. The other half reads the keys and is moved to the time at which the
// store had the past revision, so it may take effect long before its request was sent.
std::vector<EtcdOperation> WithoutPastReads(const std::vector<EtcdOperation>& operations) {
  // `bounds` maps each revision r to two times. `first` is the latest invocation of a request that saw r or lower,
  // so the store passed r only after that time. `second` is the earliest return of a request that saw r or higher,
  // so the store had reached r by then. Revision r was thus current only within the interval from
  // bounds[r - 1].first to bounds[r + 1].second.
  std::map<int64_t, std::pair<int64_t, int64_t>> bounds;
  for (const EtcdOperation& op : operations) {
    if (op.revision == 0) continue;
    auto& [call, returned] = bounds.try_emplace(op.revision, op.call, op.returned).first->second;
    call = std::max(call, op.call);
    returned = std::min(returned, op.returned);
  }
  int64_t call = INT64_MIN, returned = INT64_MAX;
  for (auto& [revision, bound] : bounds) bound.first = call = std::max(call, bound.first);
  for (auto it = bounds.rbegin(); it != bounds.rend(); ++it) {
    it->second.second = returned = std::min(returned, it->second.second);
  }

  std::vector<EtcdOperation> split;
  for (const EtcdOperation& op : operations) {
    split.push_back(op);
    if (op.read_revision <= 0 || op.response != Response::kComplete) continue;
    split.back().response = Response::kPartial;
    EtcdOperation& past = split.emplace_back(op);
    past.revision = op.read_revision;
    const auto same = bounds.lower_bound(past.revision), later = bounds.upper_bound(past.revision);
    if (later != bounds.end()) past.returned = std::min(op.returned, later->second.second);
    past.call = std::min(past.returned, same == bounds.begin() ? INT64_MIN : std::prev(same)->second.first);
  }
  return split;
}

std::vector<Call> CallsOf(const std::vector<EtcdOperation>& operations, const Model& model) {
  std::vector<Call> calls;
  std::vector<format::TimedEvent> events;
  for (OperationId id = 0; id < operations.size(); ++id) {
    const EtcdOperation& op = operations[id];
    if (op.response == Response::kUnknown && model.ReadOnly(id)) continue;
    calls.push_back({.id = id, .read_only = model.ReadOnly(id)});
    events.push_back({static_cast<long double>(op.call), id, true});
    events.push_back({static_cast<long double>(op.returned), id, false});
  }
  Position position = 0;
  for (const uint32_t event : format::TimeOrder(events)) {
    Call& call = calls[event / 2];
    if (event % 2 == 0) {
      call.invoke = position++;
    } else if (operations[call.id].response != Response::kUnknown) {
      call.complete = position++;
    }
  }
  std::ranges::sort(calls, {}, &Call::invoke);
  return calls;
}

std::string Describe(const EtcdOperation& op) {
  constexpr const char* kKinds[] = {"range", "transaction", "lease grant", "lease revocation"};
  std::string text = absl::StrCat("the ", kKinds[static_cast<int>(op.kind)]);
  if (!op.on_success.empty()) absl::StrAppend(&text, " on ", format::Quoted(op.on_success.front().key));
  absl::StrAppend(&text, " at ", OneLine(op.place), " (revision ", op.revision);
  if (op.kind == EtcdOperation::Kind::kRange && !op.results.empty()) {
    absl::StrAppend(&text, ", count ", op.results.front().count);
  }
  return text + ")";
}

}  // namespace

EtcdVerdict CheckEtcdReport(const format::EtcdReport& report, const Budget& budget, const Expired* expired) {
  const auto writes = std::ranges::count_if(report.operations, MayHaveMadeRevision);
  const auto last = std::ranges::max_element(report.operations, {}, &EtcdOperation::revision);
  if (last != report.operations.end() && last->revision > writes + 1) {
    return {Verdict::kNotLinearizable, true,
            absl::StrCat("The requests can have made at most ", writes, " revisions after revision 1, which does not ",
                         "explain ", Describe(*last), ".\n")};
  }
  const std::vector<EtcdOperation> operations = WithoutPastReads(report.operations);
  const std::unique_ptr<Model> model = MakeEtcdModel(operations);
  const std::vector<Call> calls = CallsOf(operations, *model);
  Meter meter(budget, expired);
  const VerifiedAnswer answer = CheckCalls(calls, {}, *model, meter);
  if (answer.decision == Decision::kLinearizable) return {.verdict = Verdict::kLinearizable};
  if (answer.decision != Decision::kNotLinearizable) return {.error = answer.error};
  const auto culprit = answer.event == kNever ? calls.end() : std::ranges::find(calls, answer.event, &Call::complete);
  return {
      Verdict::kNotLinearizable, false,
      absl::StrCat("No order of the requests explains ",
                   culprit == calls.end() ? "all responses" : "the response to " + Describe(operations[culprit->id]),
                   ".\n")};
}

}  // namespace lockstep::linearizability::etcd
