#include "spec/linearizability/format/etcd_report.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/json.h"
#include "spec/linearizability/format/map_formats.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

using Kind = Datum::Kind;
constexpr uint32_t kAbsent = Event::kAbsent;

// Parses one record. Absent and null fields have Go's zero value. Only the first error is kept.
class Parser {
 public:
  Parser(const Source& source, const ReadOptions& options, const Data& data, EtcdReport* report)
      : source_(source), options_(options), data_(data), report_(report) {}

  absl::Status Parse(uint32_t line) {
    Allow(0, {"ClientId", "Input", "Call", "Output", "Return", "Metadata"});
    for (const std::string_view name : {"Input", "Call", "Output", "Return"}) {
      if (FieldOf(data_, 0, name) == kAbsent)
        Fail(0, "an operation of etcd's report, with the field " + std::string(name));
    }
    EtcdOperation op;
    op.place = absl::StrCat(source_.name(), ":", line);
    op.call = Integer(0, "Call");
    op.returned = Integer(0, "Return");
    const bool is_checked = ParseRequest(Object(0, "Input"), &op) && ParseResponse(Object(0, "Output"), &op);
    if (op.response != EtcdOperation::Response::kUnknown && op.returned < op.call) {
      Fail(FieldOf(data_, 0, "Return"), "a return time that is not before the call");
    }
    if (status_.ok() && is_checked) report_->operations.push_back(std::move(op));
    return status_;
  }

 private:
  void Fail(uint32_t index, const std::string& expected) {
    if (status_.ok()) status_ = source_.Expected(data_[index == kAbsent ? 0 : index].offset, expected);
  }

  uint32_t Field(uint32_t map, std::string_view name, Kind kind, const char* expected) {
    const uint32_t field = map == kAbsent ? kAbsent : FieldOf(data_, map, name);
    if (field == kAbsent || data_[field].kind == Kind::kNil) return kAbsent;
    if (data_[field].kind == kind) return field;
    Fail(field, expected);
    return kAbsent;
  }
  uint32_t Object(uint32_t map, std::string_view name) { return Field(map, name, Kind::kMap, "an object"); }
  int64_t Integer(uint32_t map, std::string_view name) {
    const uint32_t field = Field(map, name, Kind::kInteger, "an integer");
    return field == kAbsent ? 0 : data_[field].integer;
  }
  bool Flag(uint32_t map, std::string_view name) {
    const uint32_t field = Field(map, name, Kind::kBoolean, "true or false");
    return field != kAbsent && data_[field].integer != 0;
  }
  std::string Text(uint32_t map, std::string_view name) {
    const uint32_t field = Field(map, name, Kind::kText, "a string");
    return field == kAbsent ? "" : std::string(data_[field].text);
  }
  std::vector<uint32_t> Objects(uint32_t map, std::string_view name) {
    const uint32_t field = Field(map, name, Kind::kVector, "an array");
    if (field == kAbsent) return {};
    std::vector<uint32_t> items = data_.ChildrenOf(field);
    if (std::ranges::all_of(items, [&](uint32_t item) { return data_[item].kind == Kind::kMap; })) return items;
    Fail(field, "an array of objects");
    return {};
  }

  // Refuses any field that is set and is not in `names`, because etcd's format changes between versions.
  void Allow(uint32_t map, std::initializer_list<std::string_view> names) {
    if (map == kAbsent) return;
    for (uint32_t key = map + 1; key < data_[map].next; key = data_[data_[key].next].next) {
      const std::string_view name = data_[key].text;
      if (std::ranges::contains(names, name)) continue;
      if (IsZeroValue(data_, data_[key].next) || IsIgnoredField(options_, "", name)) {
        report_->ignored.Add("field " + Quoted(name));
      } else if (status_.ok()) {
        status_ = source_.ErrorAt(data_[key].offset, absl::StrCat("unknown field ", Quoted(name),
                                                                  " in etcd's report; if it is irrelevant, pass ",
                                                                  "--ignore-field=", std::string(name)));
      }
    }
  }

  std::string ValueOrHash(uint32_t map) {
    const uint32_t value = Object(map, "Value");
    Allow(value, {"Value", "Hash"});
    const int64_t hash = Integer(value, "Hash");
    return hash != 0 ? absl::StrCat("hash ", hash) : absl::StrCat("\"", Text(value, "Value"), "\"");
  }

  EtcdStep Range(uint32_t range) {
    return {.key = Text(range, "Start"),
            .end = Text(range, "End"),
            .limit = Integer(range, "Limit"),
            .keys_only = Flag(range, "KeysOnly")};
  }

  std::vector<EtcdStep> Steps(uint32_t txn, std::string_view name) {
    std::vector<EtcdStep> steps;
    for (const uint32_t step : Objects(txn, name)) {
      Allow(step, {"Type", "Range", "Put", "Delete"});
      const uint32_t range = Object(step, "Range"), put = Object(step, "Put"), deletion = Object(step, "Delete");
      Allow(range, {"Start", "End", "Limit", "KeysOnly"});
      Allow(put, {"Key", "Value", "LeaseID"});
      Allow(deletion, {"Key"});
      const std::string type = Text(step, "Type");
      if (type == "range-operation") {
        steps.push_back(Range(range));
      } else if (type == "put-operation") {
        steps.push_back({.kind = EtcdStep::Kind::kPut,
                         .key = Text(put, "Key"),
                         .value = ValueOrHash(put),
                         .lease = Integer(put, "LeaseID")});
      } else if (type == "delete-operation") {
        steps.push_back({.kind = EtcdStep::Kind::kDelete, .key = Text(deletion, "Key")});
      } else {
        Fail(step, "an operation of the type range-operation, put-operation or delete-operation");
      }
    }
    return steps;
  }

  // Returns false for a request that neither changes nor reads keys.
  bool ParseRequest(uint32_t input, EtcdOperation* op) {
    Allow(input, {"Type", "Range", "Txn", "LeaseGrant", "LeaseRevoke", "Defragment", "Compact"});
    const std::string type = Text(input, "Type");
    if (type == "range") {
      const uint32_t range = Object(input, "Range");
      Allow(range, {"Start", "End", "Limit", "KeysOnly", "Revision"});
      op->on_success = {Range(range)};
      op->read_revision = Integer(range, "Revision");
    } else if (type == "txn") {
      const uint32_t txn = Object(input, "Txn");
      Allow(txn, {"Conditions", "OperationsOnSuccess", "OperationsOnFailure"});
      op->kind = EtcdOperation::Kind::kTransaction;
      for (const uint32_t condition : Objects(txn, "Conditions")) {
        Allow(condition, {"Key", "ExpectedRevision", "ExpectedVersion"});
        op->conditions.push_back(
            {Text(condition, "Key"), Integer(condition, "ExpectedRevision"), Integer(condition, "ExpectedVersion")});
      }
      op->on_success = Steps(txn, "OperationsOnSuccess");
      op->on_failure = Steps(txn, "OperationsOnFailure");
    } else if (type == "leaseGrant" || type == "leaseRevoke") {
      const bool grants = type == "leaseGrant";
      const uint32_t lease = Object(input, grants ? "LeaseGrant" : "LeaseRevoke");
      Allow(lease, {"LeaseID"});
      op->kind = grants ? EtcdOperation::Kind::kLeaseGrant : EtcdOperation::Kind::kLeaseRevoke;
      op->lease = Integer(lease, "LeaseID");
    } else if (type == "compact" || type == "defragment") {
      report_->ignored.Add(type + " request");
      return false;
    } else {
      Fail(input, "a request of the type range, txn, leaseGrant, leaseRevoke, compact or defragment");
    }
    return true;
  }

  EtcdStepResult Result(uint32_t map) {
    Allow(map, {"KVs", "Count", "Deleted"});
    EtcdStepResult result{.count = Integer(map, "Count"), .deleted = Integer(map, "Deleted")};
    for (const uint32_t pair : Objects(map, "KVs")) {
      Allow(pair, {"Key", "Value", "ModRevision", "Version"});
      result.pairs.push_back(
          {Text(pair, "Key"), ValueOrHash(pair), Integer(pair, "ModRevision"), Integer(pair, "Version")});
    }
    return result;
  }

  // Returns false for a request that the server refused.
  bool ParseResponse(uint32_t output, EtcdOperation* op) {
    Allow(output, {"Txn", "Range", "LeaseGrant", "LeaseRevoke", "Defragment", "Compact", "ClientError", "Revision",
                   "member-id", "Persisted", "PersistedRevision", "PartialResponse", "Error"});
    if (!Text(output, "Error").empty()) return true;
    if (const std::string error = Text(output, "ClientError"); !error.empty()) {
      report_->ignored.Add("request refused with " + Quoted(error));
      return false;
    }
    const bool persisted = Flag(output, "Persisted");
    op->revision = std::max<int64_t>(0, Integer(output, persisted ? "PersistedRevision" : "Revision"));
    if (persisted || Flag(output, "PartialResponse")) {
      op->response = EtcdOperation::Response::kPartial;
      return true;
    }
    op->response = EtcdOperation::Response::kComplete;
    if (op->kind == EtcdOperation::Kind::kRange) {
      const uint32_t range = Object(output, "Range");
      if (range == kAbsent) Fail(output, "a response with a Range or an Error");
      op->results = {Result(range)};
    } else if (op->kind == EtcdOperation::Kind::kTransaction) {
      const uint32_t txn = Object(output, "Txn");
      if (txn == kAbsent) Fail(output, "a response with a Txn or an Error");
      Allow(txn, {"Failure", "Results"});
      op->took_failure_branch = Flag(txn, "Failure");
      for (const uint32_t result : Objects(txn, "Results")) op->results.push_back(Result(result));
    } else {
      if (op->revision == 0) report_->ignored.Add("missing revision of a response about a lease");
      return true;
    }
    if (op->revision == 0)
      Fail(output,
           "a Revision of at least 1 in a successful response (for records of your own, pass --format=intervals)");
    return true;
  }

  const Source& source_;
  const ReadOptions& options_;
  const Data& data_;
  EtcdReport* const report_;
  absl::Status status_;
};

}  // namespace

bool IsEtcdRecord(const Source& source, size_t begin) {
  JsonScanner scanner(source.text(), begin);
  Data data;
  if (scanner.Peek() != '{' || !scanner.Read(data)) return false;
  const uint32_t input = FieldOf(data, 0, "Input");
  if (input == kAbsent || data[input].kind != Kind::kMap || FieldOf(data, input, "Type") == kAbsent) return false;
  return std::ranges::any_of(std::initializer_list<std::string_view>{"Txn", "Range", "LeaseGrant", "LeaseRevoke"},
                             [&](std::string_view name) { return FieldOf(data, input, name) != kAbsent; });
}

absl::Status ReadEtcdOperations(const Source& source, const ReadOptions& options, EtcdReport* report) {
  ++report->files;
  LineCounter lines(source.text());
  return ReadJsonObjects(source, source.text().starts_with("\xEF\xBB\xBF") ? 3 : 0, [&](const Data& data) {
    return Parser(source, options, data, report).Parse(lines.LineOf(data[0].offset));
  });
}

}  // namespace lockstep::linearizability::format
