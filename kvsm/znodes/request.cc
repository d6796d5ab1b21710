#include "kvsm/znodes/request.h"

#include <algorithm>

#include "kvsm/znodes/jute.h"

namespace lockstep::znodes {
namespace {

// These bits name the fields of an Operation, in the order in which they are encoded.
enum Field : uint32_t { kPath = 1, kData = 2, kAcl = 4, kMode = 8, kTtl = 16, kVersion = 32, kWatch = 64 };

// Returns the Field bits of a request that consists of one Operation, or nullopt for any other opcode.
std::optional<uint32_t> FieldsOf(OpCode op) {
  switch (op) {
    case OpCode::kCreate:
    case OpCode::kCreate2:
    case OpCode::kCreateContainer:
      return kPath | kData | kAcl | kMode;
    case OpCode::kCreateTtl:
      return kPath | kData | kAcl | kMode | kTtl;
    case OpCode::kDelete:
    case OpCode::kCheck:
      return kPath | kVersion;
    case OpCode::kSetData:
      return kPath | kData | kVersion;
    case OpCode::kSetAcl:
      return kPath | kAcl | kVersion;
    case OpCode::kExists:
    case OpCode::kGetData:
    case OpCode::kGetChildren:
    case OpCode::kGetChildren2:
      return kPath | kWatch;
    case OpCode::kGetAcl:
    case OpCode::kSync:
    case OpCode::kGetEphemerals:
    case OpCode::kGetAllChildrenNumber:
      return kPath;
    case OpCode::kCheckWatches:
    case OpCode::kRemoveWatches:
    case OpCode::kAddWatch:
      return kPath | kMode;
    case OpCode::kPing:
    case OpCode::kCloseSession:
    case OpCode::kWhoAmI:
    case OpCode::kReconfig:
      return 0;
    case OpCode::kSasl:
      return kData;
    default:
      return std::nullopt;
  }
}

bool IsStepOf(OpCode multi, OpCode step) {
  if (multi == OpCode::kMultiRead) return step == OpCode::kGetData || step == OpCode::kGetChildren;
  return IsCreate(step) || step == OpCode::kDelete || step == OpCode::kSetData || step == OpCode::kCheck;
}

// Returns true if JuteReader has read `text` from a null string. Such a view has a null data pointer, whereas the view
// of an empty string points into the input.
bool IsNull(std::string_view text) { return text.data() == nullptr; }

// Returns true if ZooKeeper rejects a null path as malformed for this opcode. Other opcodes treat it as an empty path.
bool NeedsPath(OpCode op) {
  return IsCreate(op) || op == OpCode::kDelete || op == OpCode::kExists || op == OpCode::kGetData ||
         op == OpCode::kGetAcl || op == OpCode::kGetChildren || op == OpCode::kGetChildren2 ||
         op == OpCode::kGetAllChildrenNumber;
}

bool LacksId(const Acl& acl) {
  const std::string_view scheme = acl.id.scheme;
  return IsNull(acl.id.id) && (scheme == "world" || scheme == "digest" || scheme == "ip" || scheme == "x509");
}

// Returns true if an operation in a multi request asks for a TTL node in its CreateMode, but has no TTL field. Only the
// opcode kCreateTtl carries that field. Within a multi, the kind of node to create is chosen by the CreateMode and not
// by the opcode, so such an operation is malformed.
bool LacksTtl(const Operation& step) {
  const auto mode = static_cast<CreateMode>(step.mode);
  return step.op != OpCode::kCreateTtl &&
         (mode == CreateMode::kPersistentWithTtl || mode == CreateMode::kPersistentSequentialWithTtl);
}

void DecodeFields(uint32_t fields, JuteReader& in, Operation& operation) {
  if (fields & kPath) operation.path = in.String();
  if (fields & kData) operation.data = in.Buffer();
  if (fields & kAcl) operation.acl = in.Acls();
  if ((IsNull(operation.path) && NeedsPath(operation.op)) || std::ranges::any_of(operation.acl, LacksId)) in.Fail();
  if (fields & kMode) operation.mode = in.Int();
  if (fields & kTtl) operation.ttl_millis = in.Long();
  if (fields & kVersion) operation.version = in.Int();
  if (fields & kWatch) operation.watch = in.Bool();
}

void EncodeFields(const Operation& operation, JuteWriter& out) {
  const uint32_t fields = FieldsOf(operation.op).value_or(0);
  if (fields & kPath) out.String(operation.path);
  if (fields & kData) out.Buffer(operation.data);
  if (fields & kAcl) out.Acls(operation.acl);
  if (fields & kMode) out.Int(operation.mode);
  if (fields & kTtl) out.Long(operation.ttl_millis);
  if (fields & kVersion) out.Int(operation.version);
  if (fields & kWatch) out.Bool(operation.watch);
}

// Each step has a header with its opcode, a "done" flag and an unused error. A header with "done" set ends the list.
void DecodeSteps(JuteReader& in, Request& request) {
  while (in.ok()) {
    const auto op = static_cast<OpCode>(in.Int());
    const bool is_done = in.Bool();
    in.Int();
    if (is_done) return;
    if (!IsStepOf(request.op, op)) return in.Fail();
    Operation& step = request.steps.emplace_back();
    step.op = op;
    DecodeFields(*FieldsOf(op), in, step);
    if (IsNull(step.path) || LacksTtl(step)) return in.Fail();
  }
}

}  // namespace

bool IsCreate(OpCode op) {
  return op == OpCode::kCreate || op == OpCode::kCreate2 || op == OpCode::kCreateContainer || op == OpCode::kCreateTtl;
}

bool IsWrite(OpCode op) {
  return IsCreate(op) || op == OpCode::kDelete || op == OpCode::kSetData || op == OpCode::kSetAcl ||
         op == OpCode::kCheck || op == OpCode::kMulti || op == OpCode::kCloseSession;
}

Error DecodeRequest(OpCode op, std::string_view body, Request& request) {
  request = {};
  request.op = op;
  JuteReader in(body);
  if (const std::optional<uint32_t> fields = FieldsOf(op)) {
    DecodeFields(*fields, in, request);
  } else if (op == OpCode::kMulti || op == OpCode::kMultiRead) {
    DecodeSteps(in, request);
  } else if (op == OpCode::kSetWatches || op == OpCode::kSetWatches2) {
    request.watches.relative_zxid = in.Long();
    request.watches.data = in.Strings();
    request.watches.exists = in.Strings();
    request.watches.children = in.Strings();
    if (op == OpCode::kSetWatches2) {
      request.watches.persistent = in.Strings();
      request.watches.recursive = in.Strings();
    }
  } else if (op == OpCode::kAuth) {
    request.mode = in.Int();
    request.scheme = in.String();
    request.data = in.Buffer();
  } else {
    return Error::kUnimplemented;
  }
  return in.ok() ? Error::kOk : Error::kMarshallingError;
}

void EncodeRequest(const Request& request, std::string& out) {
  JuteWriter writer(out);
  if (request.op == OpCode::kMulti || request.op == OpCode::kMultiRead) {
    for (const Operation& step : request.steps) {
      EncodeFields(step, writer.Int(static_cast<int32_t>(step.op)).Bool(false).Int(-1));
    }
    writer.Int(-1).Bool(true).Int(-1);
  } else if (request.op == OpCode::kSetWatches || request.op == OpCode::kSetWatches2) {
    const WatchSet& watches = request.watches;
    writer.Long(watches.relative_zxid).Strings(watches.data).Strings(watches.exists).Strings(watches.children);
    if (request.op == OpCode::kSetWatches2) writer.Strings(watches.persistent).Strings(watches.recursive);
  } else if (request.op == OpCode::kAuth) {
    writer.Int(request.mode).String(request.scheme).Buffer(request.data);
  } else {
    EncodeFields(request, writer);
  }
}

}  // namespace lockstep::znodes
