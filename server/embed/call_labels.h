// These functions describe calls and their results for the picture of a simulated run.
#ifndef LOCKSTEP_SERVER_EMBED_CALL_LABELS_H_
#define LOCKSTEP_SERVER_EMBED_CALL_LABELS_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "server/embed/simulator.h"
#include "server/kv/result.h"

namespace lockstep::kv::internal {

// Returns a call's name with its arguments. In production it returns an empty string.
template <typename... Arguments>
std::string Label(const char* name, const Arguments&... arguments) {
  if (Simulator::Current() == nullptr) return {};
  std::string label = name;
  (absl::StrAppend(&label, " ", arguments), ...);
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
  if constexpr (requires { result->events; }) absl::StrAppend(&text, " events=", result->events.size());
  if constexpr (requires { result->revision; }) absl::StrAppend(&text, " revision=", result->revision);
  return text;
}

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_CALL_LABELS_H_
