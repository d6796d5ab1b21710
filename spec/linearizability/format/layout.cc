#include "spec/linearizability/format/layout.h"

#include <algorithm>
#include <array>
#include <optional>

#include "spec/linearizability/format/fields.h"
#include "spec/linearizability/format/map_formats.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/record_list.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

// Returns true if the map uses something that only records have.
bool NeedsRecords(const FieldMap& map) {
  const auto has = [&](Role role) { return map.Has(role); };
  return std::ranges::any_of(
             std::array{Role::kPair, Role::kOld, Role::kNew, Role::kPrevious, Role::kIfAbsent, Role::kSuccess,
                        Role::kSwapped, Role::kFound, Role::kTimeout, Role::kDuration, Role::kSkip},
             has) ||
         std::ranges::count(map.paths, Role::kClient, &FieldMap::Path::role) > 1 || !map.units.empty() ||
         map.HasOutcome("skip") || map.HasOutcome("mismatch");
}

// Returns nullopt if the map skips the object.
std::optional<Layout> LayoutOfFirst(Data& data, const ReadOptions& options) {
  const FieldMap& map = options.map;
  if (data[0].kind != Datum::Kind::kMap || FieldOf(data, 0, "lockstep") != Event::kAbsent) return Layout::kEvents;
  if (!map.Has(Role::kPair) && IsPorcupineEvent(data)) return Layout::kPorcupine;
  FieldFinder as_record(options, Layout::kRecords), as_event(options, Layout::kEvents);
  const Fields &record = as_record.Find(data, 0), &event = as_event.Find(data, 0);
  if (record.is_skipped) return std::nullopt;
  const Field* type = event.Find(Role::kPhase);
  const bool has_type =
      type != nullptr && type->column->documented.role == Role::kPhase &&
      IsOneOf(Normalized(data[type->value].text), {"invoke", "call", "ok", "return", "fail", "info", "unknown"});
  const auto invokes = [&](Role role) {
    return event.Find(role) != nullptr && WordOf(event, *event.Find(role), map) == OutcomeWord::kInvoke;
  };
  if (map.Has(Role::kPair) ||
      (!has_type && (map.Has(Role::kPhase) || invokes(Role::kPhase) || invokes(Role::kOutcome))))
    return Layout::kPairs;
  const bool has_start = record.Find(Role::kCall) || (record.Find(Role::kReturn) && record.Find(Role::kDuration));
  if (!has_type && !has_start) {
    FieldFinder as_half(options, Layout::kPairs);
    const Fields& half = as_half.Find(data, 0);
    const Field* phase = half.Find(Role::kPhase);
    if (phase != nullptr && WordOf(half, *phase, map) == OutcomeWord::kInvoke) return Layout::kPairs;
  }
  if (!has_type || (has_start && !invokes(Role::kPhase))) return Layout::kRecords;
  return NeedsRecords(map) ? Layout::kPairs : Layout::kEvents;
}

}  // namespace

Layout LayoutOf(const Source& source, const ReadOptions& options) {
  std::optional<Layout> layout;
  EventTaker none;
  for (const Source& part : source.Parts()) {
    // The reader will report any error.
    ReadObjects(part, SyntaxOf(part), options, none, [&](Data& data) {
      layout = LayoutOfFirst(data, options);
      return layout ? absl::CancelledError() : absl::OkStatus();
    }).IgnoreError();
    if (layout) break;
  }
  if (!options.format) return layout.value_or(Layout::kEvents);
  if (options.format != Format::kIntervals) return Layout::kEvents;
  return layout == Layout::kEvents ? Layout::kPairs : layout.value_or(Layout::kRecords);
}

}  // namespace lockstep::linearizability::format
