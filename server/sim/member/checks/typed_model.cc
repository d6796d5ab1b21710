#include "server/sim/member/checks/typed_model.h"

#include <algorithm>
#include <compare>
#include <utility>
#include <variant>

namespace lockstep::sim::member {
namespace {

bool Covers(const kv::KeyRange& keys, const std::string& key) {
  return keys.range_end().empty() ? key == keys.key() : key >= keys.key() && key < keys.range_end();
}

std::vector<kv::Record> Within(const std::map<std::string, kv::Record>& records, const kv::KeyRange& keys) {
  std::vector<kv::Record> found;
  for (const auto& [key, record] : records) {
    if (Covers(keys, key)) found.push_back(record);
  }
  return found;
}

std::pair<int64_t, std::string> SortKeyOf(const kv::Record& record, kv::SortBy by) {
  if (by == kv::SortBy::kKey || by == kv::SortBy::kValue)
    return {0, by == kv::SortBy::kKey ? record.key : record.value};
  if (by == kv::SortBy::kVersion) return {record.version, ""};
  return {by == kv::SortBy::kModRevision ? record.mod_revision : record.create_revision, ""};
}

bool Satisfies(const kv::Record& record, const kv::Compare& compare) {
  using Target = kv::Compare::Target;
  const int64_t number = compare.target == Target::kVersion       ? record.version
                         : compare.target == Target::kLease       ? record.lease
                         : compare.target == Target::kModRevision ? record.mod_revision
                                                                  : record.create_revision;
  const auto order = compare.target == Target::kValue ? record.value <=> compare.value : number <=> compare.number;
  if (compare.relation == kv::Relation::kGreater) return std::is_gt(order);
  if (compare.relation == kv::Relation::kLess) return std::is_lt(order);
  return std::is_eq(order) == (compare.relation == kv::Relation::kEqual);
}

}  // namespace

TypedModel::Records TypedModel::At(int64_t revision) const {
  Records records;
  for (const kv::Event& event : events_) {
    if (event.record.mod_revision > revision) break;
    records[event.record.key] = event.record;
    if (event.is_delete) records.erase(event.record.key);
  }
  return records;
}

bool TypedModel::Holds(const kv::Compare& compare) const {
  const std::vector<kv::Record> records = Within(before_, compare.keys);
  if (records.empty()) return compare.target != kv::Compare::Target::kValue && Satisfies({}, compare);
  return std::ranges::all_of(records, [&compare](const kv::Record& record) { return Satisfies(record, compare); });
}

bool TypedModel::Execute(const kv::Transaction::Op& op, const kv::TxnResponse::OpResponse& response, int64_t revision) {
  revision_ = revision;
  before_ = At(revision);
  return Run(op, response);
}

bool TypedModel::Run(const kv::Transaction::Op& op, const kv::TxnResponse::OpResponse& response) {
  if (op.index() != response.index()) return false;
  if (const auto* range = std::get_if<kv::RangeOp>(&op)) return RunRange(*range, std::get<kv::RangeResponse>(response));
  if (const auto* put = std::get_if<kv::PutOp>(&op)) return RunPut(*put, std::get<kv::PutResponse>(response));
  if (const auto* txn = std::get_if<kv::Transaction>(&op)) return RunTxn(*txn, std::get<kv::TxnResponse>(response));
  return RunDelete(std::get<kv::DeleteOp>(op), std::get<kv::DeleteResponse>(response));
}

bool TypedModel::RunRange(const kv::RangeOp& op, const kv::RangeResponse& response) const {
  const kv::RangeOptions& options = op.options;
  if (!options.serializable && !events_.empty() && revision_ < events_.back().record.mod_revision) return false;
  std::vector<kv::Record> records = Within(At(options.revision != 0 ? options.revision : revision_), op.keys);
  if (response.count != std::ssize(records)) return false;
  const auto is_outside = [](int64_t value, int64_t min, int64_t max) {
    return value < min || (max != 0 && value > max);
  };
  std::erase_if(records, [&](const kv::Record& record) {
    return options.count_only || is_outside(record.mod_revision, options.min_mod_revision, options.max_mod_revision) ||
           is_outside(record.create_revision, options.min_create_revision, options.max_create_revision);
  });
  const auto sort_key = [&options](const kv::Record& record) { return SortKeyOf(record, options.sort_by); };
  std::ranges::sort(records, {}, sort_key);
  if (options.descending) std::ranges::reverse(records);
  const bool more = options.limit != 0 && std::ssize(records) > options.limit;
  if (response.more != more || std::ssize(response.records) != (more ? options.limit : std::ssize(records)))
    return false;
  // Records with equal sort keys may come in any order.
  for (const kv::Record& given : response.records) {
    const auto found = std::ranges::find(records, given.key, &kv::Record::key);
    if (found == records.end() || sort_key(*found) != sort_key(records.front())) return false;
    if (options.keys_only) found->value.clear();
    if (*found != given) return false;
    records.erase(found);
  }
  return true;
}

bool TypedModel::RunPut(const kv::PutOp& op, const kv::PutResponse& response) {
  kv::Event event{.record = {op.key, op.value, revision_, revision_, 1, op.options.lease}};
  for (const kv::Record& previous : Within(At(revision_), op.key)) {
    event.previous = previous;
    event.record.create_revision = previous.create_revision;
    event.record.version = previous.version + 1;
  }
  events_.push_back(event);
  return response.previous == (op.options.return_previous ? event.previous : std::nullopt);
}

bool TypedModel::RunDelete(const kv::DeleteOp& op, const kv::DeleteResponse& response) {
  const std::vector<kv::Record> records = Within(At(revision_), op.keys);
  for (const kv::Record& record : records)
    events_.push_back({true, {.key = record.key, .mod_revision = revision_}, record});
  return response.deleted == std::ssize(records) &&
         (op.options.return_previous ? response.previous == records : response.previous.empty());
}

bool TypedModel::RunTxn(const kv::Transaction& txn, const kv::TxnResponse& response) {
  const bool holds = std::ranges::all_of(txn.when, [this](const kv::Compare& compare) { return Holds(compare); });
  const std::vector<kv::Transaction::Op>& branch = holds ? txn.then : txn.otherwise;
  if (response.succeeded != holds || response.responses.size() != branch.size()) return false;
  for (size_t i = 0; i < branch.size(); ++i) {
    if (!Run(branch[i], response.responses[i])) return false;
  }
  return true;
}

bool TypedModel::Accepts(const kv::KeyRange& keys, const kv::WatchOptions& options,
                         const kv::WatchResponse& response) const {
  std::vector<kv::Event> expected = events_;
  std::erase_if(expected, [&](const kv::Event& event) {
    const int64_t revision = event.record.mod_revision;
    return revision < options.start_revision || revision > response.revision || !Covers(keys, event.record.key) ||
           (event.is_delete ? options.skip_deletes : options.skip_puts);
  });
  return std::ranges::equal(expected, response.events, [&](const kv::Event& own, const kv::Event& given) {
    // The previous value is that before the whole revision, as in etcd. A compaction may have removed it.
    const std::vector<kv::Record> before = Within(At(own.record.mod_revision - 1), own.record.key);
    const bool has_right_previous =
        !given.previous.has_value() || (options.return_previous && std::vector{*given.previous} == before);
    return own.is_delete == given.is_delete && own.record == given.record && has_right_previous;
  });
}

}  // namespace lockstep::sim::member
