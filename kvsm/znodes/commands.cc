#include "kvsm/znodes/commands.h"

#include <variant>

#include "absl/strings/str_format.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/path.h"

namespace lockstep::znodes {
namespace {

// Ending a session deletes at least this many ephemeral nodes in each step, even if that exceeds the step's work budget
// (slice). Reads wait while the transaction is half applied, so it should not be spread over many steps.
constexpr uint64_t kDeletionsPerSliceMin = 64;

// Compares in constant time, so that the timing does not reveal where the passwords differ.
bool IsSamePassword(const Password& a, const Password& b) {
  int difference = 0;
  for (size_t i = 0; i < a.size(); ++i) difference |= a[i] ^ b[i];
  return difference == 0;
}

bool DecodeIdentities(std::string_view encoded, std::vector<Id>& identities) {
  JuteReader in(encoded);
  identities.resize(in.Count(8));
  for (Id& identity : identities) {
    identity.scheme = in.String();
    identity.id = in.String();
  }
  return in.ok() && in.rest().empty();
}

}  // namespace

// ---- Applying batches of client writes and session changes.

bool Commands::ApplySome(std::string_view batch, int64_t log_millis, bool no_space, const kvsm::Slice& slice,
                         Observer* observer) {
  if (!batch_.has_value() && !BeginBatch(batch, log_millis, no_space, observer)) return false;
  JuteReader in(batch.substr(batch_->offset));
  while (!in.rest().empty()) {
    tables_.work.Spend(1);
    if (ApplyRecord(*TakeRecord(in), slice, observer)) return true;
    batch_->offset = batch.size() - in.rest().size();
    if (!in.rest().empty() && slice.is_over()) return true;
  }
  batch_.reset();
  return false;
}

bool Commands::BeginBatch(std::string_view batch, int64_t log_millis, bool no_space, Observer* observer) {
  tables_.work.Spend(1);
  tables_.work.SpendBytes(batch.size());
  if (!IsWellFormedBatch(batch)) return false;
  JuteReader in(batch);
  Progress progress{.header = *TakeBatchHeader(in)};
  progress.offset = batch.size() - in.rest().size();
  tables_.AdvanceClock(log_millis);
  tables_.sessions.Renew(progress.header.owner, tables_.head.clock_millis + progress.header.lease_millis);
  progress.wants_responses = observer != nullptr && observer->OnBatch(progress.header);
  progress.header.no_space |= no_space;
  batch_ = progress;
  return true;
}

bool Commands::ApplyRecord(const Record& record, const kvsm::Slice& slice, Observer* observer) {
  if (const auto* write = std::get_if<Write>(&record)) return ApplyWrite(*write, slice, observer);
  if (const auto* open = std::get_if<Open>(&record)) {
    ApplyOpen(*open, observer);
    return false;
  }
  if (const auto* note = std::get_if<Note>(&record)) {
    if (observer != nullptr) observer->OnNote(batch_->header, *note);
    return false;
  }
  const auto& expire = std::get<Expire>(record);
  const SessionRow* const session = tables_.sessions.Find(expire.session);
  if (session == nullptr || session->epoch != expire.epoch) return false;
  if (EndSome(expire.session, slice, observer)) return true;
  if (observer != nullptr) observer->OnSessionEnded(expire.session);
  return false;
}

void Commands::ApplyOpen(const Open& open, Observer* observer) {
  const BatchHeader& header = batch_->header;
  const SessionRow* const old = tables_.sessions.Find(open.session);
  int64_t epoch = 0;
  if (open.is_new ? old == nullptr : old != nullptr && IsSamePassword(old->password, open.password)) {
    epoch = open.is_new ? 1 : old->epoch + 1;
    tables_.sessions.Put({open.session, open.password, open.timeout_millis, header.owner, epoch, /*last_number=*/0},
                         tables_.head.clock_millis + header.lease_millis);
    if (open.is_new) ++tables_.head.zxid;
  }
  if (observer != nullptr) observer->OnOpen(header.owner, open, epoch);
}

// As in ZooKeeper, a write consumes a zxid even if it fails.
bool Commands::ApplyWrite(const Write& write, const kvsm::Slice& slice, Observer* observer) {
  if (!is_ending_session_ && !tables_.sessions.ConsumeWriteNumber(write)) return false;
  const bool is_close = write.op == OpCode::kCloseSession;
  Error error = Error::kOk;
  response_.clear();
  if (is_close) {
    if (EndSome(write.session, slice, observer)) return true;
  } else {
    error = Execute(write, observer);
    ++tables_.head.zxid;
  }
  if (observer == nullptr) return false;
  if (batch_->wants_responses) observer->OnWrite(write, error, response_);
  if (is_close) observer->OnSessionEnded(write.session);
  return false;
}

Error Commands::Execute(const Write& write, Observer* observer) {
  if (!IsWrite(write.op)) return Error::kUnimplemented;
  if (!DecodeIdentities(write.identities, identities_)) return Error::kMarshallingError;
  if (const Error error = DecodeRequest(write.op, write.body, request_); error != Error::kOk) return error;
  const Caller caller{.session = write.session,
                      .identities = identities_,
                      .no_space = batch_->header.no_space,
                      .response = batch_->wants_responses ? &response_ : nullptr};
  return NextTransaction(batch_->header.wall_millis, observer).Execute(request_, caller, scratch_);
}

// ---- Expiry.

bool Commands::HasExpired(int64_t log_millis) const {
  const int64_t clock_millis = tables_.ClockAt(log_millis);
  return tables_.sessions.FirstExpired(clock_millis).has_value() || tables_.tree.FirstDue(clock_millis) != nullptr;
}

bool Commands::ExpireSome(int64_t log_millis, const kvsm::Slice& slice, Observer* observer) {
  if (!expiries_left_.has_value()) {
    if (!HasExpired(log_millis)) return false;
    tables_.AdvanceClock(log_millis);
    expiries_left_ = kExpiriesPerCommandMax;
  }
  const int64_t clock_millis = tables_.head.clock_millis;
  while (true) {
    if (const std::optional<SessionId> session = tables_.sessions.FirstExpired(clock_millis)) {
      if (EndSome(*session, slice, observer)) return true;
      if (observer != nullptr) observer->OnSessionEnded(*session);
    } else if (Node* const node = tables_.tree.FirstDue(clock_millis)) {
      NextTransaction(/*wall_millis=*/0, observer).Delete(*node);
      ++tables_.head.zxid;
    } else {
      break;
    }
    if (--*expiries_left_ == 0) break;
    if (slice.is_over()) return true;
  }
  expiries_left_.reset();
  return false;
}

void Commands::ExtendLeases(int64_t log_millis) {
  tables_.AdvanceClock(log_millis);
  tables_.sessions.RenewAll(tables_.head.clock_millis + kLeaseExtensionMillis);
}

bool Commands::EndSome(SessionId session, const kvsm::Slice& slice, Observer* observer) {
  Transaction transaction = NextTransaction(/*wall_millis=*/0, observer);
  const uint64_t deletions_min = tables_.work.Threshold(kDeletionsPerSliceMin);
  for (uint64_t deletions = 0; Node* const node = tables_.tree.FirstEphemeral(session); ++deletions) {
    if (deletions >= deletions_min && slice.is_over()) {
      is_ending_session_ = true;
      return true;
    }
    transaction.Delete(*node);
  }
  tables_.sessions.Remove(session);
  ++tables_.head.zxid;
  is_ending_session_ = false;
  return false;
}

// ---- The /zookeeper/config node.

// Writes /zookeeper/config as a ZooKeeper ensemble does: the node's Stat always has the version -1, and the last line
// of its data is "version=" followed by the node's mzxid.
void Commands::SetConfig(std::string_view servers, Observer* observer) {
  Node& config = *tables_.tree.Find(kConfigPath);
  const auto text_at = [servers](Zxid zxid) {
    std::string text(servers);
    if (!text.empty() && !text.ends_with('\n')) text.push_back('\n');
    absl::StrAppendFormat(&text, "version=%x", zxid);
    return text;
  };
  if (config.data() == text_at(config.mzxid)) return;
  tables_.WillChangeHead();
  NextTransaction(config.mtime, observer).SetData(config, text_at(tables_.head.zxid + 1), /*version=*/-1);
  ++tables_.head.zxid;
}

Transaction Commands::NextTransaction(int64_t wall_millis, Observer* observer) {
  const Stamp stamp{tables_.head.zxid + 1, wall_millis, tables_.head.clock_millis};
  return Transaction(tables_.tree, tables_.work, stamp, observer);
}

}  // namespace lockstep::znodes
