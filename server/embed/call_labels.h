// These functions describe calls and their results for the picture of a simulated run.
#ifndef LOCKSTEP_SERVER_EMBED_CALL_LABELS_H_
#define LOCKSTEP_SERVER_EMBED_CALL_LABELS_H_

#include <initializer_list>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/embed/simulator.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

// A label shows this text in quotes, so that an empty value, or one with spaces, is not mistaken.
struct Quoted {
  std::string_view text;
};

std::string Words(const Quoted& value);
std::string Words(const KeyRange& keys);
std::string Words(const Transaction& txn);
// Returns the first few of `events` in parentheses after a space, or an empty string if there is none.
std::string Words(const std::vector<Event>& events);
// These return an empty string for the default options.
std::string Words(const GetOptions& options);
std::string Words(const RangeOptions& options);
std::string Words(const PutOptions& options);
std::string Words(const WatchOptions& options);
template <typename Text>
std::string Words(const Text& text) {
  return absl::StrCat(text);
}

// Returns a call's name with its arguments. In production it returns an empty string.
template <typename... Arguments>
std::string Label(const char* name, const Arguments&... arguments) {
  if (Simulator::Current() == nullptr) return {};
  std::string label = name;
  for (const std::string& words : std::initializer_list<std::string>{Words(arguments)...}) {
    if (!words.empty()) absl::StrAppend(&label, " ", words);
  }
  return label;
}

template <typename T>
std::string Summary(const Result<T>& result) {
  if (!result.ok()) {
    return (result.outcome() == Outcome::kUnknown ? "unknown (" : "refused (") + result.status().ToString() + ")";
  }
  std::string text = "ok";
  if constexpr (requires { result->record; })
    text = result->record ? "found '" + result->record->value + "'" : "missing";
  if constexpr (requires { result->succeeded; }) text = result->succeeded ? "succeeded" : "condition failed";
  if constexpr (requires { result->records; }) absl::StrAppend(&text, " keys=", result->records.size());
  if constexpr (requires { result->events; })
    absl::StrAppend(&text, " events=", result->events.size(), Words(result->events));
  if constexpr (requires { result->revision; }) absl::StrAppend(&text, " revision=", result->revision);
  if constexpr (std::is_same_v<T, LeaseInfo>)
    absl::StrAppend(&text, " lease=", result->id, " (", result->remaining_seconds, " s left)");
  return text;
}

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_CALL_LABELS_H_
