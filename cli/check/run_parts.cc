#include "cli/check/run_parts.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <functional>
#include <iterator>
#include <set>
#include <string_view>

#include "absl/strings/ascii.h"
#include "spec/linearizability/one_line.h"

namespace lockstep::cli {
namespace {

void SortUnique(std::vector<size_t>* hashes) {
  std::ranges::sort(*hashes);
  hashes->erase(std::unique(hashes->begin(), hashes->end()), hashes->end());
}

bool ShareAny(const std::vector<size_t>& a, const std::vector<size_t>& b) {
  if (a.size() > b.size()) return ShareAny(b, a);
  return std::ranges::any_of(a, [&](size_t hash) { return std::ranges::binary_search(b, hash); });
}

}  // namespace

Outline OutlineOf(const linearizability::format::HistoryFile& file, bool has_values) {
  namespace lin = linearizability;
  using K = lin::OperationKind;
  const lin::History& history = file.history;
  const std::hash<std::string> hash;
  Outline outline;
  outline.has_unnamed_key = history.key_count() == 1 && history.key_name(0).empty();
  outline.format = file.format;
  std::vector<size_t> found;
  std::set<std::pair<lin::Key, lin::Value>> seen_items;
  const auto add = [&](const auto& step, bool is_ok) {
    const auto pair = [&](lin::Value value) {
      return hash(history.key_name(step.key) + "=" + history.values().ToString(value));
    };
    const bool reads = step.kind == K::kRead || step.kind == K::kDequeue;
    if (!reads) outline.written.push_back(pair(step.argument));
    const lin::Value value = reads ? step.result : step.kind == K::kCompareAndSet ? step.expected : lin::kNil;
    if (!is_ok || value == lin::kNil || value == lin::kUnknownValue || value == file.semantics.initial) return;
    found.push_back(pair(value));
    if (history.values().TypeOf(value) != lin::ValuePool::Type::kList || file.semantics.model == lin::ModelKind::kBank)
      return;
    for (const lin::Value item : history.values().AsList(value)) {
      if (seen_items.emplace(step.key, item).second) found.push_back(pair(item));
    }
  };
  std::set<uint32_t> processes;
  lin::Position busy_until = 0;
  for (const lin::Operation& op : history.operations()) {
    processes.insert(op.process);
    outline.is_sequential = outline.is_sequential && op.invoke >= busy_until;
    if (op.complete != lin::kNever) busy_until = op.complete;
    if (!has_values) continue;
    if (op.kind != K::kTransaction) {
      add(op, op.outcome == lin::Outcome::kOk);
      continue;
    }
    for (const lin::TransactionStep& step : history.TransactionOf(op).then) add(step, op.outcome == lin::Outcome::kOk);
  }
  for (const uint32_t process : processes) {
    if (file.has_clients) outline.clients.push_back(hash(history.ProcessName(process)));
  }
  for (lin::Key key = 0; key < history.key_count(); ++key) outline.keys.push_back(hash(history.key_name(key)));
  for (std::vector<size_t>* hashes : {&outline.clients, &outline.keys, &outline.written, &found}) SortUnique(hashes);
  std::ranges::set_difference(found, outline.written, std::back_inserter(outline.unwritten));
  for (const int64_t time : file.times) {
    if (time < 0) continue;
    // A file with fractions counts millionths.
    const double value = static_cast<double>(time) / (file.times_have_fractions ? 1e6 : 1);
    const auto [first, last] = outline.times.value_or(std::pair(value, value));
    outline.times = {std::min(first, value), std::max(last, value)};
  }
  outline.has_distant_epoch =
      outline.times && outline.times->first > 20 * (outline.times->second - outline.times->first);
  return outline;
}

std::string WhyOneRun(const Outline& a, const Outline& b) {
  constexpr char kNeeds[] = "one of them reads a value that only the other writes";
  const bool share_clock = a.times && b.times && a.has_distant_epoch && b.has_distant_epoch;
  const bool may_hide_keys = share_clock && (a.has_unnamed_key || b.has_unnamed_key);
  if (a.format != b.format || (!ShareAny(a.keys, b.keys) && !may_hide_keys)) return "";
  const bool a_needs_b = ShareAny(a.unwritten, b.written), b_needs_a = ShareAny(b.unwritten, a.written);
  const bool have_own_clients = !a.clients.empty() && !b.clients.empty() && !ShareAny(a.clients, b.clients);
  const bool are_two_clients = have_own_clients && a.clients.size() == 1 && b.clients.size() == 1;
  if (!a.times || !b.times) return are_two_clients && (a_needs_b || b_needs_a) ? kNeeds : "";
  const auto [a_first, a_last] = *a.times;
  const auto [b_first, b_last] = *b.times;
  const double gap = std::max(a_first, b_first) - std::min(a_last, b_last);
  const bool overlap = gap <= 0;
  // Two sequences that begin at the same time were more likely written for two tests.
  const bool are_sequences = a.is_sequential && b.is_sequential && a_first != b_first;
  const bool continues = !overlap && (a_first < b_first ? b_needs_a : a_needs_b) &&
                         (share_clock || have_own_clients || gap <= std::max(a_last - a_first, b_last - b_first));
  // One value among many may be a coincidence.
  const auto depends = [](const Outline& reader, const Outline& writer) {
    const size_t explained = std::ranges::count_if(
        reader.unwritten, [&](size_t hash) { return std::ranges::binary_search(writer.written, hash); });
    return explained != 0 && 16 * explained >= reader.unwritten.size();
  };
  if ((a_needs_b && b_needs_a) || continues ||
      (overlap && (share_clock || are_sequences) && (depends(a, b) || depends(b, a))))
    return kNeeds;
  if ((have_own_clients && overlap) || are_two_clients) return "they have different clients that use the same keys";
  if (are_sequences && overlap && (share_clock || (a.clients.empty() && b.clients.empty())))
    return "each is one client's sequence, and they use the same keys at the same time";
  return "";
}

std::string WithFileNames(const std::string& text, const linearizability::format::Source& source) {
  std::string result;
  const char* const end = text.data() + text.size();
  // Replaces `prefix` and a number at `at`, if they stand there.
  const auto replace = [&](size_t* at, std::string_view prefix, std::string_view kept) {
    uint32_t line = 0;
    if (text.compare(*at, prefix.size(), prefix) != 0) return false;
    const auto [behind, error] = std::from_chars(text.data() + *at + prefix.size(), end, line);
    if (error != std::errc()) return false;
    result += std::string(kept) + linearizability::OneLine(source.LineName(line));
    *at = static_cast<size_t>(behind - text.data());
    return true;
  };
  char quote = 0;
  for (size_t at = 0; at < text.size();) {
    const bool begins_word = at == 0 || !absl::ascii_isalnum(text[at - 1]);
    if (quote == 0 && begins_word && replace(&at, "line ", "")) {
      replace(&at, " and ", " and ");
      continue;
    }
    const char c = text[at++];
    result += c;
    if (c == '\\' && quote == '"' && at < text.size()) {
      result += text[at++];
    } else if (c == quote || c == '\n') {
      quote = 0;
    } else if (quote == 0 && (c == '"' || (c == '\'' && begins_word))) {
      quote = c;
    }
  }
  return result;
}

}  // namespace lockstep::cli
