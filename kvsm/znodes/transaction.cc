#include "kvsm/znodes/transaction.h"

#include <utility>
#include <vector>

#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/path.h"

namespace lockstep::znodes {
namespace {

void AppendResult(OpCode op, const Node* node, std::string& response) {
  if (node == nullptr) return;
  JuteWriter out(response);
  if (IsCreate(op)) out.String(node->path());
  if (op != OpCode::kCreate) out.NodeStat(node->stat());
}

// In the response to a multi, every create that returns a Stat has the opcode kCreate2.
OpCode ResultOpOf(const Step& step) {
  const OpCode op = step.operation->op;
  if (!IsCreate(op)) return op;
  const bool has_stat = op == OpCode::kCreate2 || step.kind == NodeKind::kContainer || step.kind == NodeKind::kTtl;
  return has_stat ? OpCode::kCreate2 : OpCode::kCreate;
}

void AppendStepHeader(OpCode op, Error error, std::string& response) {
  JuteWriter(response).Int(static_cast<int32_t>(op)).Bool(false).Int(static_cast<int32_t>(error));
}

void AppendFailedSteps(size_t count, size_t failed, Error error, std::string& response) {
  for (size_t i = 0; i < count; ++i) {
    const Error result = i < failed ? Error::kOk : i == failed ? error : Error::kRuntimeInconsistency;
    AppendStepHeader(OpCode::kError, result, response);
    JuteWriter(response).Int(static_cast<int32_t>(result));
  }
}

}  // namespace

Error Transaction::Execute(const Request& request, const Caller& caller, std::string& scratch) {
  const bool is_multi = request.op == OpCode::kMulti;
  Planner planner(tree_, work_, caller.identities, {.is_multi = is_multi, .no_space = caller.no_space}, scratch);
  if (is_multi) {
    ExecuteMulti(request, caller, planner);
    if (caller.response != nullptr) JuteWriter(*caller.response).Int(-1).Bool(true).Int(-1);
    return Error::kOk;
  }
  Step step;
  if (const Error error = planner.Plan(request, step); error != Error::kOk) return error;
  const Node* const node = Apply(step, caller.session);
  if (caller.response != nullptr) AppendResult(request.op, node, *caller.response);
  return Error::kOk;
}

void Transaction::ExecuteMulti(const Request& request, const Caller& caller, Planner& planner) {
  std::vector<Step> steps(request.steps.size());
  work_.Spend(steps.size());
  for (size_t i = 0; i < steps.size(); ++i) {
    const Error error = planner.Plan(request.steps[i], steps[i]);
    if (error == Error::kOk) continue;
    if (caller.response != nullptr) AppendFailedSteps(steps.size(), i, error, *caller.response);
    return;
  }
  for (Step& step : steps) {
    const Node* const node = Apply(step, caller.session);
    if (caller.response == nullptr) continue;
    const OpCode op = ResultOpOf(step);
    AppendStepHeader(op, Error::kOk, *caller.response);
    AppendResult(op, node, *caller.response);
  }
}

const Node* Transaction::Apply(Step& step, SessionId session) {
  const Operation& operation = *step.operation;
  if (operation.op == OpCode::kCheck) return nullptr;
  const auto find_parent = [&]() -> Node& {
    return step.parent != nullptr ? *step.parent : *tree_.Find(ParentPath(operation.path));
  };
  if (IsCreate(operation.op)) {
    Node::Pointer node = Node::New(step.created_path, step.kind, operation.data);
    node->acl = std::move(step.acl);
    if (step.kind == NodeKind::kEphemeral) node->session_or_ttl = session;
    if (step.kind == NodeKind::kTtl) node->session_or_ttl = operation.ttl_millis;
    Node& parent = find_parent();
    const Node& created = tree_.Create(parent, std::move(node), stamp_);
    Report(EventType::kCreated, created);
    Report(EventType::kChildrenChanged, parent);
    return &created;
  }
  Node& node = step.node != nullptr ? *step.node : *tree_.Find(operation.path);
  if (operation.op == OpCode::kDelete) {
    Delete(find_parent(), node);
    return nullptr;
  }
  if (operation.op == OpCode::kSetAcl) {
    tree_.SetAcl(node, std::move(step.acl));
  } else {
    SetData(node, operation.data, NextVersion(node.version));
  }
  return &node;
}

void Transaction::Delete(Node& node) { Delete(*tree_.Find(ParentPath(node.path())), node); }

void Transaction::Delete(Node& parent, Node& node) {
  Report(EventType::kDeleted, node);
  tree_.Delete(parent, node, stamp_);
  Report(EventType::kChildrenChanged, parent);
}

void Transaction::SetData(Node& node, std::optional<std::string_view> data, int32_t version) {
  tree_.SetData(node, data, version, stamp_);
  Report(EventType::kDataChanged, node);
}

void Transaction::Report(EventType type, const Node& node) {
  if (observer_ != nullptr) observer_->OnChange({type, node.path(), stamp_.zxid, node.acl.list()});
}

}  // namespace lockstep::znodes
