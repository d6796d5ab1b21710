#include "cli/check/readings.h"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "spec/linearizability/format/field_roles.h"
#include "spec/linearizability/format/reading_table.h"
#include "spec/linearizability/one_line.h"
#include "spec/linearizability/report/basis.h"

namespace lockstep::cli {
namespace {

using linearizability::OneLine;
using linearizability::Verdict;
using linearizability::format::Caveat;
using linearizability::format::Reading;

bool CanOverturn(Reading::Overturns overturns, Verdict verdict) {
  return overturns != Reading::Overturns::kNeither &&
         overturns != (verdict == Verdict::kLinearizable ? Reading::Overturns::kViolation : Reading::Overturns::kPass);
}

// Returns true if the reading makes a field that is named like a table a part of the key.
bool AddsNamedScope(const Reading& reading) {
  return std::ranges::any_of(reading.other.map.paths, [&](const auto& entry) {
    return entry.first == "scope" && linearizability::format::IsScopeName(entry.second) &&
           reading.other_option == linearizability::format::MapOption("scope=" + entry.second);
  });
}

Objection FromCaveats(Verdict verdict, const Doubts& doubts) {
  Objection objection;
  for (const Caveat& caveat : doubts.caveats) {
    const bool is_needed = caveat.lines.empty() || doubts.needed_lines.empty() ||
                           std::ranges::find_first_of(caveat.lines, doubts.needed_lines) != caveat.lines.end();
    if (!CanOverturn(caveat.overturns, verdict) || !is_needed) continue;
    std::string words = caveat.words;
    if (!caveat.option.empty() && !std::ranges::contains(objection.options, caveat.option)) {
      const std::vector<std::string> options = OptionsFor(caveat.option, verdict, doubts);
      objection.options.insert(objection.options.end(), options.begin(), options.end());
      if (words.ends_with(caveat.option))
        words.replace(words.size() - caveat.option.size(), caveat.option.size(), InWords(options));
    }
    absl::StrAppend(&objection.reason, objection.reason.empty() ? "" : "\n  ", OneLine(words));
  }
  return objection;
}

}  // namespace

Fit FitOf(const linearizability::History& history, const linearizability::Semantics& semantics) {
  namespace report = linearizability::report;
  return {!WhyVacuous(report::BasisOf(history, semantics)).empty() || report::NoReadCouldFail(history, semantics),
          report::CountUnwrittenResults(history, semantics)};
}

std::vector<std::string> OptionsFor(const std::string& option, Verdict verdict, const Doubts& doubts) {
  constexpr size_t kJudgedMax = 16;
  // A vacuous reading comes last. Among readings that fit equally well, a field's own role comes first, and then one
  // that does not lead to a pass.
  using Rank = std::tuple<bool, size_t, bool, bool>;
  std::multimap<Rank, std::pair<std::string, bool>> ranked;  // The flag is true if the option ends in a vacuous pass.
  bool may_check = false;
  const auto offer = [&](const std::string& text, Verdict its_verdict, const Fit& fit, bool is_likely,
                         std::span<const Reading> left) {
    const bool passes = its_verdict == Verdict::kLinearizable;
    // A later option may still give the check something to do.
    const auto gains_results = [&](const Reading& next) {
      if (next.option == option || next.overturns == Reading::Overturns::kNeither) return false;
      const absl::StatusOr<Judgement> other = doubts.judge(next);
      return other.ok() && !other->fit.is_vacuous;
    };
    const bool may_gain_results =
        fit.is_vacuous && std::ranges::any_of(left.first(std::min(left.size(), kJudgedMax)), gains_results);
    may_check = may_check || !fit.is_vacuous;
    ranked.emplace(Rank{fit.is_vacuous, fit.unwritten, !is_likely, passes},
                   std::pair(text, passes && fit.is_vacuous && !may_gain_results));
  };
  offer(option, verdict, doubts.fit, /*is_likely=*/false, doubts.readings);
  size_t judged = 0;
  for (const Reading& reading : doubts.readings) {
    if (reading.option != option) continue;
    if (reading.overturns == Reading::Overturns::kNeither || ++judged > kJudgedMax) {
      ranked.emplace(Rank{true, SIZE_MAX, true, true}, std::pair(reading.other_option, false));
    } else if (const absl::StatusOr<Judgement> other = doubts.judge(reading); other.ok()) {
      // Results that nobody wrote in their table are what a store that confuses its tables returns.
      const bool is_scope = AddsNamedScope(reading);
      offer(reading.other_option, other->verdict, {other->fit.is_vacuous, is_scope ? 0 : other->fit.unwritten},
            reading.is_likely || is_scope, other->readings);
    }
  }
  std::vector<std::string> options;
  for (const auto& [rank, offered] : ranked) {
    if (!offered.second || !may_check) options.push_back(offered.first);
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
    Objection objection;
    if (tried == limit) {
      objection.options = OptionsFor(first.option, verdict, doubts);
      objection.reason = absl::StrCat("the file has more than ", limit, " plausible readings; --print-map lists the ",
                                      "doubts, one of which is settled by ", InWords(objection.options));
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
    objection.options = OptionsFor(first.option, verdict, doubts);
    // A role that only leads to a further question is safer advice than an option that passes at once.
    if (verdict == Verdict::kLinearizable && first.is_likely && path.size() > 1)
      std::stable_partition(objection.options.begin(), objection.options.end(),
                            [&](const auto& option) { return option == first.other_option; });
    const auto describe = [&](Verdict its_verdict, const Fit& fit) {
      return its_verdict == Verdict::kLinearizable && fit.is_vacuous && doubts.fit.is_vacuous != other->fit.is_vacuous
                 ? "vacuous (no read could fail)"
                 : words(its_verdict);
    };
    objection.is_ambiguous = true;
    objection.reason = absl::StrCat("this file is ambiguous: ", OneLine(first.words), " it is ",
                                    describe(verdict, doubts.fit), ", ", OneLine(how), " it is ",
                                    describe(other->verdict, other->fit), ": pass ", InWords(objection.options));
    if (std::ranges::any_of(doubts.readings, [&](const Reading& reading) { return reading.option != first.option; }))
      objection.reason += "; --print-map lists the other doubts";
    return objection;
  }
  return none;
}

}  // namespace lockstep::cli
