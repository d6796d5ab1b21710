#include "extras/adapters/transcript.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "extras/adapters/protocol.h"

namespace lockstep::sim::adapter {

void Transcript::Add(uint64_t step, int64_t time_micros, uint32_t node, std::string_view input,
                     const absl::StatusOr<std::string_view>& output) {
  marks_.push_back({text_.size(), step, time_micros, node});
  text_.append(input).append(output.value_or("(no valid response)\n"));
  last_status_ = output.status();
}

// Returns the input and the output, or nothing if there is no such exchange.
std::string_view Transcript::TextOf(size_t exchange) const {
  if (exchange >= marks_.size()) return {};
  const size_t end = exchange + 1 < marks_.size() ? marks_[exchange + 1].offset : text_.size();
  return std::string_view(text_).substr(0, end).substr(marks_[exchange].offset);
}

absl::StatusOr<std::string_view> Transcript::OutputOf(size_t exchange, std::string_view input) const {
  const std::string_view text = TextOf(exchange);
  if (!text.starts_with(input))
    return absl::InternalError("got another input in the kept run, which is a bug of Lockstep");
  if (exchange + 1 == marks_.size() && !last_status_.ok()) return last_status_;
  return text.substr(input.size());
}

bool Transcript::EndsLike(const Transcript& other) const {
  return TextOf(marks_.size() - 1) == other.TextOf(marks_.size() - 1);
}

std::optional<Violation> Transcript::FirstDifference(const Transcript& other) const {
  if (text_ == other.text_) return std::nullopt;
  if (marks_.empty()) return other.FirstDifference(*this);
  const auto offset = static_cast<size_t>(std::ranges::mismatch(text_, other.text_).in1 - text_.begin());
  const Mark& mark = *--std::ranges::upper_bound(marks_, offset, {}, &Mark::offset);
  const size_t line = offset == 0 ? 0 : text_.rfind('\n', offset - 1) + 1;
  // In a long line, the quotation begins shortly before the difference.
  const size_t from = offset - line > 80 ? offset - 40 : line;
  const auto quote = [&](std::string_view text) { return (from > line ? "..." : "") + QuotedLine(text.substr(from)); };
  return Violation{
      .property = "Determinism",
      .step = mark.step,
      .time_micros = mark.time_micros,
      .node = {mark.node, 0},
      .evidence = absl::StrCat("Two runs with the same inputs first differ at step ", mark.step, ". For the input ",
                               QuotedLine(std::string_view(text_).substr(mark.offset)), ", node ", mark.node,
                               " wrote\n  ", quote(text_), "\nand the second time\n  ", quote(other.text_))};
}

}  // namespace lockstep::sim::adapter
