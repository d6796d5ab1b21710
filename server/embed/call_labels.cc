#include "server/embed/call_labels.h"

#include <array>
#include <ranges>
#include <variant>
#include <vector>

#include "absl/strings/str_join.h"

namespace lockstep::kv::internal {
namespace {

// A long value must not push the rest of a transaction out of its label.
std::string Abridged(const std::string& value) {
  constexpr size_t kBytesMax = 40;
  return "'" + value.substr(0, kBytesMax) + (value.size() > kBytesMax ? "...'" : "'");
}

void AppendCompare(std::string* out, const Compare& compare) {
  constexpr std::array kTargets = {"version", "create_revision", "mod_revision", "value", "lease"};
  constexpr std::array kRelations = {" = ", " > ", " < ", " != "};
  absl::StrAppend(out, kTargets.at(static_cast<size_t>(compare.target)), "(", Words(compare.keys), ")",
                  kRelations.at(static_cast<size_t>(compare.relation)),
                  compare.target == Compare::Target::kValue ? Abridged(compare.value) : absl::StrCat(compare.number));
}

void AppendOperation(std::string* out, const Transaction::Op& op) {
  if (const auto* range = std::get_if<RangeOp>(&op)) *out += Label("Range", range->keys, range->options);
  if (const auto* put = std::get_if<PutOp>(&op)) *out += Label("Put", put->key, Abridged(put->value), put->options);
  if (const auto* erase = std::get_if<DeleteOp>(&op)) *out += Label("Delete", erase->keys);
  if (const auto* nested = std::get_if<Transaction>(&op)) *out += "(" + Words(*nested) + ")";
}

}  // namespace

std::string Words(const Quoted& value) { return "'" + std::string(value.text) + "'"; }

std::string Words(const KeyRange& keys) {
  if (keys.range_end().empty()) return keys.key();
  return keys == KeyRange::Prefix(keys.key()) ? keys.key() + "*" : keys.key() + ".." + keys.range_end();
}

std::string Words(const Transaction& txn) {
  std::string text = txn.when.empty() ? "" : "if " + absl::StrJoin(txn.when, " and ", AppendCompare) + " then ";
  text += txn.then.empty() ? "nothing" : absl::StrJoin(txn.then, ", ", AppendOperation);
  return txn.otherwise.empty() ? text : text + " else " + absl::StrJoin(txn.otherwise, ", ", AppendOperation);
}

std::string Words(const GetOptions& options) {
  return Words(RangeOptions{.revision = options.revision, .serializable = options.serializable});
}

std::string Words(const RangeOptions& options) {
  std::vector<std::string> words;
  if (options.serializable) words.emplace_back("serializable");
  if (options.revision != 0) words.push_back(absl::StrCat("at revision ", options.revision));
  if (options.limit != 0) words.push_back(absl::StrCat("limit ", options.limit));
  return words.empty() ? "" : "(" + absl::StrJoin(words, ", ") + ")";
}

std::string Words(const PutOptions& options) {
  return options.lease == 0 ? "" : absl::StrCat("(lease ", options.lease, ")");
}

std::string Words(const WatchOptions& options) {
  return options.start_revision == 0 ? "" : absl::StrCat("(from revision ", options.start_revision, ")");
}

std::string Words(const std::vector<Event>& events) {
  constexpr size_t kNamedMax = 3;
  std::vector<std::string> words;
  for (const Event& event : events | std::views::take(kNamedMax)) {
    const Record& record = event.record;
    words.push_back(event.is_delete ? "deleted " + record.key : record.key + " = " + Abridged(record.value));
  }
  if (events.size() > kNamedMax) words.push_back(absl::StrCat(events.size() - kNamedMax, " more"));
  return words.empty() ? "" : " (" + absl::StrJoin(words, ", ") + ")";
}

}  // namespace lockstep::kv::internal
