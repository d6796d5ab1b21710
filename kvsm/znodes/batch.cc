#include "kvsm/znodes/batch.h"

#include <algorithm>

namespace lockstep::znodes {
namespace {

enum RecordTag : int32_t { kOpenTag = 1, kWriteTag = 2, kExpireTag = 3 };

Open TakeOpen(JuteReader& in) {
  Open open;
  open.connection = in.Long();
  open.is_new = in.Bool();
  open.session = in.Long();
  const std::string_view password = in.String();
  open.timeout_millis = in.Int();
  if (password.size() == open.password.size() && open.session != 0 && open.timeout_millis > 0) {
    std::ranges::copy(password, open.password.begin());
  } else {
    in.Fail();
  }
  return open;
}

Record TakeWrite(JuteReader& in) {
  Write write;
  write.session = in.Long();
  write.epoch = in.Long();
  write.number = in.Long();
  write.identities = in.String();
  write.op = static_cast<OpCode>(in.Int());
  write.body = in.String();
  const bool is_note = write.session == 0 && write.epoch == 0 && write.number == 0 && write.identities.empty() &&
                       write.op == OpCode::kPing;
  return is_note ? Record(Note{write.body}) : Record(write);
}

Expire TakeExpire(JuteReader& in) {
  Expire expire;
  expire.session = in.Long();
  expire.epoch = in.Long();
  return expire;
}

}  // namespace

void AppendBatchHeader(const BatchHeader& header, std::string& batch) {
  JuteWriter out(batch);
  out.Bool(header.no_space).Long(header.owner).Long(header.sequence).Int(header.lease_millis).Long(header.wall_millis);
}

void AppendRecord(const Record& record, std::string& batch) {
  JuteWriter out(batch);
  if (const auto* open = std::get_if<Open>(&record)) {
    out.Int(kOpenTag).Long(open->connection).Bool(open->is_new).Long(open->session);
    out.String({open->password.data(), open->password.size()}).Int(open->timeout_millis);
  } else if (const auto* write = std::get_if<Write>(&record)) {
    out.Int(kWriteTag).Long(write->session).Long(write->epoch).Long(write->number);
    out.String(write->identities).Int(static_cast<int32_t>(write->op)).String(write->body);
  } else if (const auto* note = std::get_if<Note>(&record)) {
    AppendRecord(Write{.op = OpCode::kPing, .body = note->body}, batch);
  } else {
    const auto& expire = std::get<Expire>(record);
    out.Int(kExpireTag).Long(expire.session).Long(expire.epoch);
  }
}

std::optional<BatchHeader> TakeBatchHeader(JuteReader& in) {
  BatchHeader header;
  header.no_space = in.Bool();
  header.owner = in.Long();
  header.sequence = in.Long();
  header.lease_millis = in.Int();
  header.wall_millis = in.Long();
  if (!in.ok() || header.owner == 0 || header.lease_millis < 0) return std::nullopt;
  return header;
}

std::optional<Record> TakeRecord(JuteReader& in) {
  Record record;
  switch (in.Int()) {
    case kOpenTag:
      record = TakeOpen(in);
      break;
    case kWriteTag:
      record = TakeWrite(in);
      break;
    case kExpireTag:
      record = TakeExpire(in);
      break;
    default:
      in.Fail();
  }
  if (!in.ok()) return std::nullopt;
  return record;
}

bool IsWellFormedBatch(std::string_view batch) {
  JuteReader in(batch);
  if (!TakeBatchHeader(in).has_value()) return false;
  while (!in.rest().empty()) {
    if (!TakeRecord(in).has_value()) return false;
  }
  return true;
}

std::string WithNoSpace(std::string_view batch) {
  std::string marked(batch);
  marked.front() = '\1';
  return marked;
}

}  // namespace lockstep::znodes
