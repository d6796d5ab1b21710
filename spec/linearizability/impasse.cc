#include "spec/linearizability/impasse.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace lockstep::linearizability {

std::vector<ReportLine> ExplainImpasse(const DescribedImpasse& impasse, const Labeler& label) {
  constexpr size_t kStepsListed = 5;
  const size_t listed = std::min(kStepsListed, impasse.states.size() - 1);
  const auto state = [&](const char* words, size_t steps_left) {
    const std::string& text = impasse.states[impasse.states.size() - 1 - steps_left];
    return text.empty() ? "" : absl::StrCat(words, text);
  };
  std::vector<ReportLine> lines;
  if (listed == 0) {
    lines.push_back({absl::StrCat("this is impossible in the initial state", state(", ", 0), ":")});
  } else {
    lines.push_back({listed == impasse.order.size() ? "the longest order that works is:"
                                                    : "the longest order that works ends with:"});
    for (size_t left = listed; left > 0; --left) {
      const OperationId id = impasse.order[impasse.order.size() - left];
      lines.push_back({label(id) + state(", which leaves ", left - 1), id});
    }
    lines.push_back({"then this is impossible:"});
  }
  lines.push_back({label(impasse.stuck), impasse.stuck});
  return lines;
}

std::string JoinStates(size_t count, const std::function<std::string(size_t)>& describe) {
  constexpr size_t kDescribedMax = 4;
  std::string text;
  for (size_t i = 0; i < std::min(count, kDescribedMax); ++i) {
    const std::string one = describe(i);
    if (one.empty()) return "";
    absl::StrAppend(&text, i == 0 ? "" : " or ", one);
  }
  if (count > kDescribedMax) absl::StrAppend(&text, " or ", count - kDescribedMax, " more");
  return text;
}

std::string JoinLines(const std::vector<ReportLine>& lines) {
  std::string text;
  for (const ReportLine& line : lines) {
    if (line.operation.has_value()) text += "  ";
    for (const char c : line.text) {
      text += absl::ascii_iscntrl(static_cast<unsigned char>(c)) ? absl::CHexEscape({&c, 1}) : std::string(1, c);
    }
    text += '\n';
  }
  return text;
}

}  // namespace lockstep::linearizability
