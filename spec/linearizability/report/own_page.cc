#include "spec/linearizability/report/own_page.h"

#include <algorithm>
#include <cassert>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/report/drawing.h"

namespace lockstep::linearizability {
namespace {

// Returns a history of placeholders. Each has a process of its own, whose number is its id.
History PlaceholdersFor(std::span<const Span> spans, std::span<const std::string> keys) {
  std::vector<std::pair<Position, OperationId>> events;
  for (OperationId id = 0; id < spans.size(); ++id) {
    events.emplace_back(spans[id].invoke, id);
    if (spans[id].complete != kNever) events.emplace_back(spans[id].complete, id);
  }
  std::ranges::sort(events);
  HistoryBuilder builder;
  for (const auto& [position, id] : events) {
    const Key key = builder.InternKey(keys.empty() ? std::string_view() : keys[id]);
    [[maybe_unused]] const absl::Status status = position == spans[id].invoke
                                                     ? builder.Invoke(id, {.kind = OperationKind::kWrite, .key = key})
                                                     : builder.Complete(id, {});
    assert(status.ok());
  }
  return std::move(builder).Finish();
}

}  // namespace

std::string internal::DrawSpans(std::span<const Span> spans, std::span<const std::string> keys, Verdict verdict,
                                const OwnReport& own, std::string_view title) {
  return report::DrawOwnPage(PlaceholdersFor(spans, keys), verdict, own,
                             {.title = std::string(title),
                              .facts = {absl::StrCat(spans.size(), spans.size() == 1 ? " operation" : " operations")},
                              .actor = "operation"});
}

}  // namespace lockstep::linearizability
