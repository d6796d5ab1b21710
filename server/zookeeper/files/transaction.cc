#include "server/zookeeper/files/transaction.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper::files {
namespace {

using znodes::JuteReader;
using znodes::OpCode;

// These operation types occur only in the transaction log, and not in the client protocol.
constexpr auto kCreateSession = static_cast<OpCode>(-10);
constexpr auto kDeleteContainer = static_cast<OpCode>(20);

constexpr size_t kDigestBytes = sizeof(int32_t) + sizeof(int64_t);

absl::Status UnknownType(OpCode type) {
  return absl::DataLossError(absl::StrCat("transaction type ", static_cast<int32_t>(type), " is unknown"));
}

Change DecodeCreate(OpCode type, znodes::SessionId session, JuteReader& in) {
  Change change{.kind = Change::Kind::kCreate, .path = in.String(), .data = in.Buffer(), .acl = in.Acls()};
  if (type == OpCode::kCreateContainer) {
    change.owner = kContainerOwner;
  } else if (type != OpCode::kCreateTtl && in.Bool()) {
    change.owner = session;
  }
  change.recounts_parent = type == OpCode::kCreate;
  change.version = type == OpCode::kCreate && in.rest().empty() ? -1 : in.Int();
  if (type == OpCode::kCreateTtl) {
    const int64_t ttl = in.Long();
    if (ttl <= 0 || ttl > kTtlMillisMax) in.Fail();
    change.owner = kTtlOwnerMark | ttl;
  }
  return change;
}

// Decodes a record that may also be a step of a multi.
absl::Status DecodeStep(OpCode type, JuteReader& in, Transaction& transaction) {
  std::vector<Change>& changes = transaction.changes;
  if (type == OpCode::kCreate || type == OpCode::kCreate2 || type == OpCode::kCreateContainer ||
      type == OpCode::kCreateTtl) {
    changes.push_back(DecodeCreate(type, transaction.session, in));
  } else if (type == OpCode::kDelete || type == kDeleteContainer) {
    changes.push_back({.kind = Change::Kind::kDelete, .path = in.String()});
  } else if (type == OpCode::kSetData || type == OpCode::kReconfig) {
    changes.push_back({.kind = Change::Kind::kSetData, .path = in.String(), .data = in.Buffer(), .version = in.Int()});
  } else if (type == OpCode::kSetAcl) {
    changes.push_back({.kind = Change::Kind::kSetAcl, .path = in.String(), .acl = in.Acls(), .version = in.Int()});
  } else if (type == OpCode::kCheck) {
    in.String();
    in.Int();
  } else if (type == OpCode::kError) {
    in.Int();
  } else {
    return UnknownType(type);
  }
  return absl::OkStatus();
}

absl::Status DecodeMulti(JuteReader& in, Transaction& transaction) {
  bool has_failed = false;
  for (size_t count = in.Count(2 * sizeof(int32_t)); count > 0; --count) {
    const auto type = static_cast<OpCode>(in.Int());
    JuteReader step(in.String());
    if (!in.ok()) break;
    if (absl::Status status = DecodeStep(type, step, transaction); !status.ok()) return status;
    // Applying a failed multi relabels all its steps as errors, but keeps their bodies. A server whose log is behind
    // writes the transaction in that form.
    if (!step.ok() || (type != OpCode::kError && !step.rest().empty())) in.Fail();
    has_failed |= type == OpCode::kError;
  }
  // A failed multi has no effect, although ZooKeeper logs the steps before the failed one as if they had succeeded.
  if (has_failed) transaction.changes.clear();
  return absl::OkStatus();
}

void DecodeCloseSession(JuteReader& in, Transaction& transaction) {
  transaction.closes_session = true;
  // The list of the session's ephemeral nodes is optional, so a digest may come next. A digest starts with its
  // version, 2, but cannot be mistaken for a list of two paths, which would be longer.
  const bool is_digest = in.rest().size() == kDigestBytes && JuteReader(in.rest()).Int() == kDigestVersion;
  if (in.rest().empty() || is_digest) return;
  for (const std::string_view path : in.Strings()) {
    transaction.changes.push_back({.kind = Change::Kind::kDelete, .path = path});
  }
}

}  // namespace

std::string Hex(int64_t number) { return absl::StrCat("0x", absl::Hex(number)); }

bool IsWellFormedPath(std::string_view path) {
  return path == "/" || (path.starts_with('/') && !path.ends_with('/') && !path.contains("//"));
}

absl::StatusOr<Transaction> DecodeTransaction(std::string_view bytes) {
  JuteReader in(bytes);
  Transaction transaction;
  transaction.session = in.Long();
  in.Int();  // Skip the client's xid.
  transaction.zxid = in.Long();
  transaction.time = in.Long();
  const auto type = static_cast<OpCode>(in.Int());
  if (!in.ok() || transaction.zxid <= 0) return absl::DataLossError("the header of a transaction is malformed");

  absl::Status status;
  if (type == kCreateSession) {
    transaction.new_session_timeout = in.Int();
  } else if (type == OpCode::kCloseSession) {
    DecodeCloseSession(in, transaction);
  } else if (type == OpCode::kMulti) {
    status = DecodeMulti(in, transaction);
  } else {
    status = DecodeStep(type, in, transaction);
  }
  if (!status.ok()) return status;

  if (!in.rest().empty()) {
    const int32_t version = in.Int();
    const auto digest = static_cast<uint64_t>(in.Long());
    if (version == kDigestVersion) transaction.digest = digest;
  }
  for (const Change& change : transaction.changes) {
    const bool needs_parent = change.kind == Change::Kind::kCreate || change.kind == Change::Kind::kDelete;
    if (!IsWellFormedPath(change.path) || (needs_parent && change.path == "/")) in.Fail();
  }
  if (!in.ok() || !in.rest().empty()) {
    return absl::DataLossError(
        absl::StrCat("transaction ", Hex(transaction.zxid), " of type ", static_cast<int32_t>(type), " is malformed"));
  }
  return transaction;
}

}  // namespace lockstep::zookeeper::files
