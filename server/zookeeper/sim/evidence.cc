#include "server/zookeeper/sim/evidence.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/request.h"

namespace lockstep::sim::zk {
namespace {

using NumberName = std::pair<int, const char*>;

// The numbers are those on the wire.
constexpr NumberName kOpNames[] = {{-11, "closeSession"},
                                   {-1, "error"},
                                   {1, "create"},
                                   {2, "delete"},
                                   {3, "exists"},
                                   {4, "getData"},
                                   {5, "setData"},
                                   {6, "getAcl"},
                                   {7, "setAcl"},
                                   {8, "getChildren"},
                                   {9, "sync"},
                                   {11, "ping"},
                                   {12, "getChildren2"},
                                   {13, "check"},
                                   {14, "multi"},
                                   {15, "create2"},
                                   {16, "reconfig"},
                                   {17, "checkWatches"},
                                   {18, "removeWatches"},
                                   {19, "createContainer"},
                                   {21, "createTtl"},
                                   {22, "multiRead"},
                                   {100, "auth"},
                                   {101, "setWatches"},
                                   {102, "sasl"},
                                   {103, "getEphemerals"},
                                   {104, "getAllChildrenNumber"},
                                   {105, "setWatches2"},
                                   {106, "addWatch"},
                                   {107, "whoAmI"}};
constexpr NumberName kErrorNames[] = {{0, "Ok"},
                                      {-1, "SystemError"},
                                      {-2, "RuntimeInconsistency"},
                                      {-5, "MarshallingError"},
                                      {-6, "Unimplemented"},
                                      {-8, "BadArguments"},
                                      {-101, "NoNode"},
                                      {-102, "NoAuth"},
                                      {-103, "BadVersion"},
                                      {-108, "NoChildrenForEphemerals"},
                                      {-110, "NodeExists"},
                                      {-111, "NotEmpty"},
                                      {-112, "SessionExpired"},
                                      {-114, "InvalidAcl"},
                                      {-115, "AuthFailed"},
                                      {-119, "NotReadOnly"},
                                      {-121, "NoWatcher"},
                                      {-123, "ReconfigDisabled"},
                                      {-124, "AuthRequired"},
                                      {-125, "QuotaExceeded"}};
constexpr NumberName kCreateModeNames[] = {{0, "persistent"},           {1, "ephemeral"}, {2, "sequential"},
                                           {3, "ephemeral sequential"}, {4, "container"}, {5, "with a TTL"},
                                           {6, "sequential with a TTL"}};
constexpr NumberName kAddWatchModeNames[] = {{0, "persistent"}, {1, "recursive"}};
constexpr NumberName kWatcherNames[] = {{1, "children"}, {2, "data"}, {3, "any"}, {4, "persistent"}, {5, "recursive"}};
constexpr NumberName kEventNames[] = {{1, "Created"}, {2, "Deleted"}, {3, "DataChanged"}, {4, "ChildrenChanged"}};

template <typename Enum>
std::string NameIn(std::span<const NumberName> names, Enum value) {
  const auto found = std::ranges::find(names, static_cast<int>(value), &NumberName::first);
  return found != names.end() ? found->second : absl::StrCat("unknown code ", static_cast<int>(value));
}

std::string InQuotes(std::string_view text) { return "\"" + absl::CEscape(std::string(text)) + "\""; }

std::string DescribeMode(const znodes::Operation& operation) {
  using enum znodes::OpCode;
  if (operation.op == kAddWatch) return NameIn(kAddWatchModeNames, operation.mode);
  if (operation.op == kCheckWatches || operation.op == kRemoveWatches) return NameIn(kWatcherNames, operation.mode);
  return NameIn(kCreateModeNames, operation.mode);
}

std::string DescribeOperation(const znodes::Operation& operation) {
  std::string text = NameIn(kOpNames, operation.op);
  if (!operation.path.empty()) text += " " + absl::CEscape(std::string(operation.path));
  if (operation.watch) text += " watch";
  if (operation.mode != 0) text += " (" + DescribeMode(operation) + ")";
  return text;
}

std::string DescribeRecord(const znodes::Record& record) {
  if (const auto* const open = std::get_if<znodes::Open>(&record))
    return absl::StrCat("session ", absl::Hex(open->session), open->is_new ? " begins" : " is resumed");
  if (const auto* const write = std::get_if<znodes::Write>(&record))
    return absl::StrCat("session ", absl::Hex(write->session), ": ", Describe(write->op, write->body));
  if (const auto* const expire = std::get_if<znodes::Expire>(&record))
    return absl::StrCat("session ", absl::Hex(expire->session), " expires");
  return "a note for the other servers";
}

// FieldList decodes a response into texts of the form "name: value".
class FieldList {
 public:
  FieldList(znodes::OpCode op, const Response& response) : in_(response.body) {
    Add("result", Describe(response.error));
    if (response.error == znodes::Error::kOk) ReadBody(op);
    if (!in_.ok() || !in_.rest().empty()) Add("malformed rest", InQuotes(in_.rest()));
  }

  const std::vector<std::string>& fields() const { return fields_; }

 private:
  template <typename Value>
  void Add(const char* name, const Value& value) {
    fields_.push_back(absl::StrCat(step_, name, ": ", value));
  }

  void ReadBody(znodes::OpCode op) {
    using enum znodes::OpCode;
    const auto is = [op](std::initializer_list<znodes::OpCode> ops) { return std::ranges::contains(ops, op); };
    if (is({kMulti, kMultiRead}) && step_.empty()) ReadSteps();
    if (is({kCreate, kCreate2, kCreateContainer, kCreateTtl, kSync})) Add("path", InQuotes(in_.String()));
    if (is({kGetData, kSasl})) {
      const auto data = in_.Buffer();
      Add("data", data.has_value() ? InQuotes(*data) : "null");
    }
    if (is({kGetChildren, kGetChildren2, kGetEphemerals})) {
      for (const std::string_view name : in_.Strings()) Add("name", InQuotes(name));
    } else if (op == kGetAcl) {
      for (const znodes::Acl& acl : in_.Acls())
        Add("acl", absl::StrCat(InQuotes(acl.id.scheme), " ", InQuotes(acl.id.id), " ", acl.permissions));
    } else if (op == kWhoAmI) {
      for (const znodes::Id& id : in_.Ids()) Add("identity", InQuotes(id.scheme) + " " + InQuotes(id.id));
    }
    if (op == kGetAllChildrenNumber) Add("count", in_.Int());
    if (is({kError, kAddWatch})) Add("error", NameIn(kErrorNames, in_.Int()));
    if (is({kCreate2, kCreateContainer, kCreateTtl, kExists, kGetData, kSetData, kGetAcl, kSetAcl, kGetChildren2}))
      ReadStat();
  }

  void ReadSteps() {
    for (int step = 0; in_.ok(); ++step) {
      const auto op = static_cast<znodes::OpCode>(in_.Int());
      const bool is_end = in_.Bool();
      const int32_t error = in_.Int();
      if (is_end) return;
      step_ = absl::StrCat("step ", step, " ");
      Add(NameIn(kOpNames, op).c_str(), NameIn(kErrorNames, error));
      ReadBody(op);
    }
  }

  void ReadStat() {
    for (const char* name : {"czxid", "mzxid", "ctime", "mtime"}) Add(name, in_.Long());
    for (const char* name : {"version", "cversion", "aversion"}) Add(name, in_.Int());
    Add("ephemeralOwner", in_.Long());
    for (const char* name : {"dataLength", "numChildren"}) Add(name, in_.Int());
    Add("pzxid", in_.Long());
  }

  znodes::JuteReader in_;
  std::string step_;
  std::vector<std::string> fields_;
};

std::string Shortened(const std::string& text) {
  constexpr size_t kShownBytes = 300;
  return text.size() > kShownBytes ? text.substr(0, kShownBytes) + " ..." : text;
}

}  // namespace

std::string Describe(znodes::OpCode op, std::string_view request) {
  znodes::Request decoded;
  if (znodes::DecodeRequest(op, request, decoded) != znodes::Error::kOk) return "a malformed " + NameIn(kOpNames, op);
  std::string text = DescribeOperation(decoded);
  for (const znodes::Operation& step : decoded.steps) absl::StrAppend(&text, " [", DescribeOperation(step), "]");
  return text;
}

std::string Describe(znodes::OpCode op, const Response& response) {
  return Shortened(absl::StrJoin(FieldList(op, response).fields(), ", "));
}

std::string DescribeBatch(std::string_view batch) {
  if (!znodes::IsWellFormedBatch(batch)) return "a malformed batch";
  znodes::JuteReader in(batch);
  znodes::TakeBatchHeader(in);
  std::vector<std::string> records;
  while (!in.rest().empty()) records.push_back(DescribeRecord(*znodes::TakeRecord(in)));
  return records.empty() ? "renew a server's lease" : Shortened(absl::StrJoin(records, "; "));
}

std::string Describe(znodes::Error error) { return NameIn(kErrorNames, error); }

std::string Describe(const Event& event) {
  return absl::StrCat("event ", NameIn(kEventNames, event.type), " of ", event.path, " at zxid ", event.zxid);
}

std::string DescribeDifference(znodes::OpCode op, const Response& expected, const Response& actual) {
  const std::vector<std::string> right = FieldList(op, expected).fields();
  const std::vector<std::string> wrong = FieldList(op, actual).fields();
  const auto [due, found] = std::ranges::mismatch(right, wrong);
  return absl::StrCat("\nexpected: ", Describe(op, expected), "\nactual:   ", Describe(op, actual),
                      "\nmodified: ", due == right.end() ? "nothing" : Shortened(*due), " -> ",
                      found == wrong.end() ? "nothing" : Shortened(*found));
}

}  // namespace lockstep::sim::zk
