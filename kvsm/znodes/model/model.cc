#include "kvsm/znodes/model/model.h"

#include <algorithm>
#include <utility>

#include "kvsm/znodes/jute.h"

namespace lockstep::znodes::model {
namespace {

constexpr size_t kNowhere = std::string_view::npos;

int32_t PlusOne(int32_t number) { return static_cast<int32_t>(int64_t{number} + 1); }

int32_t VersionAfter(int32_t version) { return PlusOne(version) == -1 ? 0 : PlusOne(version); }

std::string ParentOf(std::string_view path) {
  return std::string(path.substr(0, std::max<size_t>(1, path.rfind('/'))));
}

// Formats the suffix of a sequential node's name: `number`, padded with zeros to ten characters including any sign.
std::string SequenceSuffix(int64_t number) {
  std::string text = std::to_string(number);
  while (text.size() < 10) text.insert(number < 0 ? 1 : 0, "0");
  return text;
}

void StoreData(Node& node, std::optional<std::string_view> data, const Moment& moment) {
  node.data = data;
  node.stat.data_length = static_cast<int32_t>(data.value_or("").size());
  node.stat.mzxid = moment.zxid;
  node.stat.mtime = moment.wall_millis;
  if (node.ttl_millis > 0) node.due_millis = moment.log_millis + node.ttl_millis;
}

}  // namespace

// A Call is one write in progress.
struct Model::Call {
  SessionId session = 0;
  Identities identities;
  Moment moment;
  bool is_multi = false;
  size_t acl_bytes = 0;
  Outcome outcome;
};

Model::Model() {
  const std::vector<Grant> open = {{kPermitAll, "world", "anyone"}};
  nodes_["/"] = {.data = "", .acl = open, .stat = {.cversion = -1, .child_count = 1}};
  nodes_["/zookeeper"] = {.data = "", .acl = open, .stat = {.cversion = -2, .child_count = 2}};
  nodes_["/zookeeper/config"] = {.data = "", .acl = {{kPermitRead, "world", "anyone"}}, .stat = {.aversion = -1}};
  nodes_["/zookeeper/quota"] = {.data = "", .acl = open};
}

Model::Model(std::map<std::string, Node> nodes, std::set<SessionId> sessions, Zxid zxid)
    : nodes_(std::move(nodes)), sessions_(std::move(sessions)), zxid_(zxid) {}

// ---- Transactions.

void Model::OpenSession(SessionId session, const Moment& moment) {
  zxid_ = moment.zxid;
  sessions_.insert(session);
}

std::vector<Event> Model::EndSession(SessionId session, const Moment& moment) {
  zxid_ = moment.zxid;
  sessions_.erase(session);
  std::vector<std::string> owned;
  for (const auto& [path, node] : nodes_) {
    if (node.stat.ephemeral_owner == session) owned.push_back(path);
  }
  std::vector<Event> events;
  for (const std::string& path : owned) Erase(path, moment, events);
  return events;
}

Outcome Model::Write(SessionId session, Identities identities, const Request& request, const Moment& moment) {
  zxid_ = moment.zxid;
  if (!sessions_.contains(session)) return {.error = Error::kSessionExpired};
  if (!IsWrite(request.op)) return {.error = Error::kUnimplemented};
  if (request.op == OpCode::kCloseSession) return {.events = EndSession(session, moment)};
  Call call{.session = session, .identities = identities, .moment = moment, .is_multi = request.op == OpCode::kMulti};
  if (call.is_multi) {
    Multi(request, call);
  } else {
    call.outcome.error = Execute(request, call);
  }
  return call.outcome;
}

std::vector<Event> Model::Remove(const std::string& path, const Moment& moment) {
  zxid_ = moment.zxid;
  std::vector<Event> events;
  Erase(std::string(path), moment, events);
  return events;
}

std::vector<Event> Model::SetConfig(std::string_view data, const Moment& moment) {
  zxid_ = moment.zxid;
  Node& node = nodes_.at("/zookeeper/config");
  StoreData(node, data, {.zxid = moment.zxid, .wall_millis = node.stat.mtime});
  node.stat.version = -1;
  return {{EventType::kDataChanged, "/zookeeper/config", moment.zxid, node.acl}};
}

void Model::Multi(const Request& request, Call& call) {
  const std::map<std::string, Node> before = nodes_;
  std::string results;
  for (size_t i = 0; i < request.steps.size(); ++i) {
    // Within a multi, a create step's mode, not its opcode, decides which kind of node it creates.
    Operation step = request.steps[i];
    if (IsCreate(step.op) && step.op != OpCode::kCreate2) step.op = OpCode::kCreate;
    if (IsCreate(step.op) && step.mode >= 4) step.op = OpCode::kCreate2;
    call.outcome.body.clear();
    const Error error = Execute(step, call);
    if (error == Error::kOk) {
      JuteWriter(results).Int(static_cast<int32_t>(step.op)).Bool(false).Int(0);
      results += call.outcome.body;
      continue;
    }
    nodes_ = before;
    call.outcome.events.clear();
    results.clear();
    for (size_t k = 0; k < request.steps.size(); ++k) {
      const int32_t code = k < i ? 0 : k > i ? -2 : static_cast<int32_t>(error);
      JuteWriter(results).Int(-1).Bool(false).Int(code).Int(code);
    }
    break;
  }
  JuteWriter(results).Int(-1).Bool(true).Int(-1);
  call.outcome.body = results;
}

Error Model::Execute(const Operation& operation, Call& call) {
  if (IsCreate(operation.op)) return Create(operation, call);
  if (operation.op == OpCode::kDelete) return Delete(operation, call);
  if (operation.op == OpCode::kSetAcl) return SetAcl(operation, call);
  return SetDataOrCheck(operation, call);
}

Error Model::Create(const Operation& create, Call& call) {
  const int32_t mode = create.mode;
  const bool has_ttl = mode == 5 || mode == 6;
  if (mode < 0 || mode > 6) return Error::kBadArguments;
  if (has_ttl && (create.ttl_millis < 1 || create.ttl_millis > 0xff'ffff'ffff)) return Error::kBadArguments;
  if (!has_ttl && create.op == OpCode::kCreateTtl) return Error::kBadArguments;
  if (create.path.find('/') == kNowhere || create.path.find('\0') != kNowhere) return Error::kBadArguments;
  const std::optional<std::vector<Grant>> acl = StoredAcl(create.acl, call.identities);
  if (!acl) return Error::kInvalidAcl;
  call.acl_bytes += EncodeAcl(*acl).size();
  if (call.acl_bytes > 4 * 1024 * 1024) return Error::kInvalidAcl;
  const std::string parent_path = ParentOf(create.path);
  if (!nodes_.contains(parent_path)) return Error::kNoNode;
  Node& parent = nodes_.at(parent_path);
  if (!Allows(parent.acl, kPermitCreate, call.identities)) return Error::kNoAuth;
  std::string path(create.path);
  if (mode == 2 || mode == 3 || mode == 6) path += SequenceSuffix(parent.next_sequence);
  if (!IsLegalPath(path)) return Error::kBadArguments;
  if (nodes_.contains(path)) return Error::kNodeExists;
  if (parent.stat.ephemeral_owner != 0) return Error::kNoChildrenForEphemerals;
  if (path.starts_with("/zookeeper/quota/")) return Error::kBadArguments;
  if (call.moment.no_space) return Error::kNoSpace;

  const Zxid zxid = call.moment.zxid;
  Node& node = nodes_[path];
  node.acl = *acl;
  node.stat = {.czxid = zxid, .ctime = call.moment.wall_millis, .pzxid = zxid};
  node.is_container = call.is_multi ? mode == 4 : create.op == OpCode::kCreateContainer;
  if (!node.is_container && (mode == 1 || mode == 3)) node.stat.ephemeral_owner = call.session;
  if (has_ttl) node.ttl_millis = create.ttl_millis;
  StoreData(node, create.data, call.moment);
  parent.next_sequence = PlusOne(parent.next_sequence);
  parent.stat.cversion = PlusOne(parent.stat.cversion);
  parent.stat.child_count += 1;
  parent.stat.pzxid = zxid;

  call.outcome.events.push_back({EventType::kCreated, path, zxid, node.acl});
  call.outcome.events.push_back({EventType::kChildrenChanged, parent_path, zxid, parent.acl});
  JuteWriter(call.outcome.body).String(path);
  if (create.op != OpCode::kCreate) JuteWriter(call.outcome.body).NodeStat(node.stat);
  return Error::kOk;
}

Error Model::Delete(const Operation& operation, Call& call) {
  const std::string path(operation.path);
  if (path.find('/') == kNowhere || path.find('\0') != kNowhere) return Error::kBadArguments;
  if (Model().nodes_.contains(path)) return Error::kBadArguments;
  const Node* const parent = Find(ParentOf(path));
  if (parent == nullptr) return Error::kNoNode;
  if (!Allows(parent->acl, kPermitDelete, call.identities)) return Error::kNoAuth;
  const Node* const node = Find(path);
  if (node == nullptr) return Error::kNoNode;
  if (operation.version != -1 && operation.version != node->stat.version) return Error::kBadVersion;
  if (node->stat.child_count != 0) return Error::kNotEmpty;
  Erase(path, call.moment, call.outcome.events);
  return Error::kOk;
}

Error Model::SetDataOrCheck(const Operation& operation, Call& call) {
  const std::string path(operation.path);
  const bool is_check = operation.op == OpCode::kCheck;
  if (!IsLegalPath(path)) return Error::kBadArguments;
  if (!nodes_.contains(path)) return Error::kNoNode;
  Node& node = nodes_.at(path);
  if (!Allows(node.acl, is_check ? kPermitRead : kPermitWrite, call.identities)) return Error::kNoAuth;
  if (operation.version != -1 && operation.version != node.stat.version) return Error::kBadVersion;
  if (is_check) return Error::kOk;
  if (call.moment.no_space) return Error::kNoSpace;
  StoreData(node, operation.data, call.moment);
  node.stat.version = VersionAfter(node.stat.version);
  call.outcome.events.push_back({EventType::kDataChanged, path, call.moment.zxid, node.acl});
  JuteWriter(call.outcome.body).NodeStat(node.stat);
  return Error::kOk;
}

Error Model::SetAcl(const Operation& operation, Call& call) {
  const std::string path(operation.path);
  if (!IsLegalPath(path)) return Error::kBadArguments;
  const std::optional<std::vector<Grant>> acl = StoredAcl(operation.acl, call.identities);
  if (!acl) return Error::kInvalidAcl;
  if (!nodes_.contains(path)) return Error::kNoNode;
  Node& node = nodes_.at(path);
  if (!Allows(node.acl, kPermitAdmin, call.identities)) return Error::kNoAuth;
  if (operation.version != -1 && operation.version != node.stat.aversion) return Error::kBadVersion;
  const bool is_exempt = EncodeAcl(*acl).size() <= 256 && std::ranges::contains(call.identities, kSaslAllowed);
  if (call.moment.no_space && !is_exempt && EncodeAcl(*acl).size() > EncodeAcl(node.acl).size()) return Error::kNoSpace;
  node.acl = *acl;
  node.stat.aversion = VersionAfter(node.stat.aversion);
  JuteWriter(call.outcome.body).NodeStat(node.stat);
  return Error::kOk;
}

void Model::Erase(const std::string& path, const Moment& moment, std::vector<Event>& events) {
  Node& parent = nodes_.at(ParentOf(path));
  events.push_back({EventType::kDeleted, path, moment.zxid, nodes_.at(path).acl});
  events.push_back({EventType::kChildrenChanged, ParentOf(path), moment.zxid, parent.acl});
  nodes_.erase(path);
  parent.stat.cversion = PlusOne(parent.stat.cversion);
  parent.stat.child_count -= 1;
  parent.stat.pzxid = moment.zxid;
  if (parent.is_container) parent.due_millis = moment.log_millis + 10'000;
}

// ---- Reads.

Outcome Model::Read(SessionId session, Identities identities, const Operation& read) const {
  Outcome outcome;
  JuteWriter out(outcome.body);
  if (read.op == OpCode::kGetEphemerals) {
    std::string visible(read.path);
    std::erase_if(visible, [](unsigned char c) { return c <= ' '; });
    const std::string_view prefix = visible.empty() || visible == "/" ? "" : read.path;
    std::vector<std::string_view> paths;
    for (const auto& [path, node] : nodes_) {
      if (session != 0 && node.stat.ephemeral_owner == session && path.starts_with(prefix)) paths.push_back(path);
    }
    out.Strings(paths);
    return outcome;
  }

  if (read.op == OpCode::kExists && read.path.find('\0') != kNowhere) return {.error = Error::kBadArguments};
  const Node* const node = Find(read.path.empty() ? "/" : read.path);
  if (node == nullptr) return {.error = Error::kNoNode};
  const bool is_admin = Allows(node->acl, kPermitAdmin, identities);
  if (!Allows(node->acl, kPermitRead, identities) && !(read.op == OpCode::kGetAcl && is_admin)) {
    return {.error = Error::kNoAuth};
  }
  const std::string prefix = read.path == "/" ? "/" : std::string(read.path) + "/";
  std::vector<std::string_view> below;
  for (const auto& [path, other] : nodes_) {
    if (path.starts_with(prefix) && path != read.path) below.push_back(std::string_view(path).substr(prefix.size()));
  }
  if (read.op == OpCode::kGetAllChildrenNumber) {
    out.Int(static_cast<int32_t>(below.size()));
    return outcome;
  }
  if (read.op == OpCode::kGetData) out.Buffer(node->data);
  if (read.op == OpCode::kGetChildren || read.op == OpCode::kGetChildren2) {
    std::erase_if(below, [](std::string_view name) { return name.empty() || name.find('/') != kNowhere; });
    out.Strings(below);
  }
  if (read.op == OpCode::kGetAcl) {
    std::vector<Grant> shown = node->acl;
    for (Grant& grant : shown) {
      const size_t colon = grant.id.find(':');
      if (!is_admin && grant.scheme == "digest" && colon != kNowhere) grant.id.replace(colon, kNowhere, ":x");
    }
    outcome.body += EncodeAcl(shown);
  }
  if (read.op != OpCode::kGetChildren) out.NodeStat(node->stat);
  return outcome;
}

bool Model::IsRemovable(const std::string& path) const {
  const Node* const node = Find(path);
  if (node == nullptr || node->stat.child_count != 0) return false;
  return node->ttl_millis > 0 || (node->is_container && node->next_sequence != 0);
}

const Node* Model::Find(std::string_view path) const {
  const auto found = nodes_.find(std::string(path));
  return found == nodes_.end() ? nullptr : &found->second;
}

}  // namespace lockstep::znodes::model
