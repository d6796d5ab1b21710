#include "cli/check/readings.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "spec/linearizability/one_line.h"

namespace lockstep::cli {
namespace {

using linearizability::OneLine;
using linearizability::Verdict;
using linearizability::format::Caveat;
using linearizability::format::Reading;

bool CanOverturn(Reading::Overturns overturns, Verdict verdict) {
  return overturns != (verdict == Verdict::kLinearizable ? Reading::Overturns::kViolation : Reading::Overturns::kPass);
}

Objection FromCaveats(Verdict verdict, const Doubts& doubts) {
  Objection objection;
  for (const Caveat& caveat : doubts.caveats) {
    if (!CanOverturn(caveat.overturns, verdict)) continue;
    if (!caveat.option.empty() && !std::ranges::contains(objection.options, caveat.option))
      objection.options.push_back(caveat.option);
    absl::StrAppend(&objection.reason, objection.reason.empty() ? "" : "\n  ", OneLine(caveat.words));
  }
  return objection;
}

}  // namespace

std::vector<std::string> OptionsFor(const std::string& option, const Doubts& doubts) {
  std::vector<std::string> options = {option};
  for (const Reading& reading : doubts.readings) {
    if (reading.option == option) options.push_back(reading.other_option);
  }
  return options;
}

std::string InWords(const std::vector<std::string>& options) { return OneLine(absl::StrJoin(options, ", or ")); }

absl::StatusOr<Objection> Challenge(Verdict verdict, const Doubts& doubts,
                                    const std::function<std::string(Verdict)>& words) {
  if (Objection objection = FromCaveats(verdict, doubts); !objection.reason.empty()) return objection;
  constexpr size_t kReadingsMin = 32, kReadingsMax = 512, kBytesMax = size_t{256} << 20;
  const size_t limit = std::clamp(kBytesMax / (doubts.file_bytes + 1), kReadingsMin, kReadingsMax);
  // A Path leads from the proposed reading to another one, by settling one doubt after the other.
  using Path = std::vector<const Reading*>;
  std::deque<Path> paths;
  std::deque<std::vector<Reading>> kept;
  std::set<std::set<std::string>> seen;
  const auto extend = [&](const Path& path, std::span<const Reading> readings) {
    for (const Reading& reading : readings) {
      if (!CanOverturn(reading.overturns, verdict) || seen.size() > limit) continue;
      std::set<std::string> options = {reading.other_option};
      for (const Reading* earlier : path) options.insert(earlier->other_option);
      if (!seen.insert(std::move(options)).second) continue;
      paths.push_back(path);
      paths.back().push_back(&reading);
    }
  };
  extend({}, doubts.readings);
  Objection none;
  for (size_t tried = 0; tried < paths.size(); ++tried) {
    const Path& path = paths[tried];
    const Reading& first = *path.front();
    Objection objection{.options = OptionsFor(first.option, doubts)};
    if (tried == limit) {
      objection.reason =
          absl::StrCat("the file has more than ", limit, " plausible readings; pass ", InWords(objection.options));
      return objection;
    }
    absl::StatusOr<Judgement> other = doubts.judge(*path.back());
    if (absl::IsInternal(other.status())) return other.status();
    if (!other.ok()) continue;
    if (other->verdict == verdict) {
      none.agreeing.push_back(*path.back());
      none.agreeing.back().option = first.option;
      extend(path, kept.emplace_back(std::move(other->readings)));
      continue;
    }
    std::string how;
    for (const Reading* reading : path) absl::StrAppend(&how, how.empty() ? "" : " and ", reading->other_words);
    objection.is_ambiguous = true;
    objection.reason =
        absl::StrCat("this file is ambiguous: ", OneLine(first.words), " it is ", words(verdict), ", ", OneLine(how),
                     " it is ", words(other->verdict), ": pass ", InWords(objection.options));
    return objection;
  }
  return none;
}

}  // namespace lockstep::cli
