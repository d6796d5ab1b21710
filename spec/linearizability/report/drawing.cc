#include "spec/linearizability/report/drawing.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/html.h"
#include "spec/linearizability/report/page_data.h"
#include "spec/linearizability/report/page_template.h"

namespace lockstep::linearizability::report {
namespace {

constexpr size_t kKindCount = static_cast<size_t>(OperationKind::kTransfer) + 1;

// A Json is the text of a JSON value.
using Json = std::string;

// The result has no '<', which could end a script element. A browser replaces bytes that are not UTF-8.
Json JsonString(std::string_view text) {
  Json json = "\"";
  for (const char c : text) {
    if (const auto byte = static_cast<unsigned char>(c); byte < ' ' || c == '<') {
      absl::StrAppend(&json, "\\u", absl::Hex(byte, absl::kZeroPad4));
      continue;
    }
    if (c == '"' || c == '\\') json += '\\';
    json += c;
  }
  return json + '"';
}

Json JsonNumber(int64_t number) { return absl::StrCat(number); }
Json JsonFlag(bool flag) { return flag ? "true" : "false"; }
Json JsonArray(const std::vector<Json>& items) { return absl::StrCat("[", absl::StrJoin(items, ","), "]"); }

template <typename Range, typename ToJson>
Json JsonArray(const Range& range, const ToJson& to_json) {
  std::vector<Json> items;
  items.reserve(range.size());
  for (const auto& item : range) items.push_back(to_json(item));
  return JsonArray(items);
}

Json JsonObject(const std::vector<std::pair<std::string, Json>>& fields) {
  Json json = "{";
  for (const auto& [name, value] : fields)
    absl::StrAppend(&json, json.size() > 1 ? "," : "", JsonString(name), ":", value);
  return json + '}';
}

bool IsShown(const PageData& data, OperationId id) { return std::ranges::binary_search(data.ids, id); }

// Returns the index of the record of an operation that is on the page.
Json RecordOf(const PageData& data, OperationId id) {
  return JsonNumber(std::ranges::lower_bound(data.ids, id) - data.ids.begin());
}

// Describes the end of the longest order that works: the state before it, its steps, and the operation that fails.
Json LongestSteps(const std::optional<DescribedImpasse>& longest, const PageData& data) {
  if (!longest || !IsShown(data, longest->stuck)) return "null";
  const Order& order = longest->order;
  const size_t first_described = order.size() + 1 - longest->states.size();
  const auto state_after = [&](size_t steps) {
    return JsonString(Shortened(longest->states[steps - first_described]));
  };
  size_t first = order.size();
  while (first > first_described && IsShown(data, order[first - 1])) --first;
  std::vector<Json> steps;
  for (size_t i = first; i < order.size(); ++i)
    steps.push_back(JsonObject({{"operation", RecordOf(data, order[i])}, {"state", state_after(i + 1)}}));
  return JsonObject({{"omitted", absl::StrCat(first)},
                     {"before", state_after(first)},
                     {"steps", JsonArray(steps)},
                     {"stuck", RecordOf(data, longest->stuck)}});
}

Json KindNames(const PageContent& content) {
  std::vector<Json> kinds;
  kinds.reserve(kKindCount);
  for (size_t kind = 0; kind < kKindCount; ++kind)
    kinds.push_back(JsonString(content.label ? "operation" : Name(static_cast<OperationKind>(kind))));
  return JsonArray(kinds);
}

Json KeyNames(const History& history) {
  std::vector<Json> keys;
  keys.reserve(history.key_count());
  for (Key key = 0; key < history.key_count(); ++key) keys.push_back(JsonString(history.key_name(key)));
  return JsonArray(keys);
}

Json ProcessNames(const History& history, const PageData& data) {
  std::set<uint32_t> named;
  std::vector<std::pair<std::string, Json>> names;
  for (const OperationId id : data.ids) {
    const uint32_t process = history.operation(id).process;
    if (history.HasProcessName(process) && named.insert(process).second)
      names.emplace_back(absl::StrCat(process), JsonString(history.ProcessName(process)));
  }
  return JsonObject(names);
}

Json Notes(const PageContent& content, const PageData& data) {
  std::vector<Json> notes;
  for (const auto& [position, text] : content.notes) {
    if (position < data.first || position > data.first + data.events) continue;
    notes.push_back(JsonObject({{"position", JsonNumber(position)}, {"text", JsonString(text)}}));
  }
  return JsonArray(notes);
}

std::string VerdictText(const CheckResult& result, const PageContent& content) {
  return content.verdict.empty() ? Describe(result) : content.verdict;
}

std::string_view Mood(Verdict verdict) {
  switch (verdict) {
    case Verdict::kLinearizable:
      return "good";
    case Verdict::kNotLinearizable:
      return "bad";
    case Verdict::kUnknown:
      break;
  }
  return "open";
}

Json Meta(const History& history, const CheckResult& result, const PageContent& content, const PageData& data) {
  const auto record = [&](OperationId id) { return RecordOf(data, id); };
  const auto why = [&](const ReportLine& line) {
    if (!line.operation || !IsShown(data, *line.operation)) return JsonObject({{"text", JsonString(line.text)}});
    return JsonObject({{"text", JsonString(line.text)}, {"operation", record(*line.operation)}});
  };
  const auto link = [](const CycleLink& one) {
    return JsonObject({{"steps", JsonArray(one.steps, JsonString)},
                       {"label", JsonString(one.label)},
                       {"from", JsonNumber(one.from_step)},
                       {"to", JsonNumber(one.to_step)}});
  };
  const auto offender = [&](const ConflictItem& item) {
    return JsonObject({{"index", record(item.id)}, {"part", JsonNumber(static_cast<int>(item.part))}});
  };
  const std::string note =
      data.ids.size() == history.size()
          ? ""
          : absl::StrCat("Only ", data.ids.size(), " of ", history.size(), " operations are on this page.");
  return JsonObject({{"title", JsonString(content.title)},
                     {"verdict", JsonString(VerdictText(result, content))},
                     {"mood", JsonString(Mood(result.verdict))},
                     {"facts", JsonArray(content.facts, JsonString)},
                     {"why", JsonArray(content.why, why)},
                     {"cycle", JsonArray(content.cycle, record)},
                     {"links", JsonArray(content.links, link)},
                     {"longest", LongestSteps(content.longest, data)},
                     {"operations", absl::StrCat(data.ids.size())},
                     {"firstPosition", JsonNumber(data.first)},
                     {"events", JsonNumber(data.events)},
                     {"event", result.event == kNever ? "null" : JsonNumber(result.event)},
                     {"times", JsonFlag(data.has_times)},
                     {"timeUnit", JsonNumber(content.time_unit_ns)},
                     {"points", JsonFlag(data.has_points)},
                     {"note", JsonString(note)},
                     {"kinds", KindNames(content)},
                     {"keys", KeyNames(history)},
                     {"actor", JsonString(content.actor)},
                     {"processes", ProcessNames(history, data)},
                     {"notes", Notes(content, data)},
                     {"conflict", JsonArray(result.conflict, offender)},
                     {"related", JsonArray(data.related, record)},
                     {"assumed", JsonArray(content.assumed, JsonString)},
                     {"values", JsonArray(data.values, JsonString)}});
}

}  // namespace

std::string DrawPage(const History& history, const CheckResult& result, const PageContent& content) {
  const PageData data = PackPage(history, result, content);
  const std::string title = absl::StrCat(VerdictText(result, content), ": ", content.title);
  return FillTemplate(kPageHtml, {{"@@TITLE@@", EscapeMarkup(title)},
                                  {"@@META@@", Meta(history, result, content, data)},
                                  {"@@DATA@@", Base64(data.records)},
                                  {"@@SCRIPT@@", kPageScript}});
}

std::string DrawOwnPage(const History& history, Verdict verdict, const OwnReport& report, PageContent content) {
  CheckResult result{.verdict = verdict, .orders = report.orders};
  content.label = report.label;
  if (verdict == Verdict::kUnknown && content.verdict.empty()) content.verdict = "unknown";
  if (verdict == Verdict::kNotLinearizable) {
    content.why = report.lines;
    content.longest = report.impasse;
  }
  if (verdict == Verdict::kNotLinearizable && report.stuck.has_value()) {
    // The page has a strip for the steps that come between the first line and the impossible operation.
    const auto stuck = std::ranges::find(content.why, report.stuck, &ReportLine::operation);
    if (stuck != content.why.end() && stuck != content.why.begin()) content.why.erase(content.why.begin() + 1, stuck);
    result.conflict = {{*report.stuck}};
    result.event = history.operation(*report.stuck).complete;
  }
  return DrawPage(history, result, content);
}

}  // namespace lockstep::linearizability::report
