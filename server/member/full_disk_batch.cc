#include "server/member/full_disk_batch.h"

#include <variant>

#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/request.h"

namespace lockstep::server {
namespace {

// Removes the data from a create or setData operation and returns true. Returns false for any other operation.
bool DropData(znodes::Operation& operation) {
  if (!znodes::IsCreate(operation.op) && operation.op != znodes::OpCode::kSetData) return false;
  operation.data.reset();
  return true;
}

// Returns the body of `write` with the znode data removed, or nullopt if the write stores no data.
std::optional<std::string> BodyWithoutData(const znodes::Write& write) {
  znodes::Request request;
  if (znodes::DecodeRequest(write.op, write.body, request) != znodes::Error::kOk) return std::nullopt;
  bool stores_data = DropData(request);
  for (znodes::Operation& step : request.steps) stores_data |= DropData(step);
  if (!stores_data) return std::nullopt;
  std::string body;
  znodes::EncodeRequest(request, body);
  return body;
}

}  // namespace

std::optional<std::string> RefuseNewData(std::string_view batch) {
  znodes::JuteReader in(batch);
  const std::optional<znodes::BatchHeader> header = znodes::TakeBatchHeader(in);
  if (!header.has_value()) return std::nullopt;
  std::string refused;
  znodes::AppendBatchHeader(*header, refused);
  bool stores_data = false;
  while (!in.rest().empty()) {
    std::optional<znodes::Record> record = znodes::TakeRecord(in);
    if (!record.has_value()) return std::nullopt;
    auto* const write = std::get_if<znodes::Write>(&*record);
    const std::optional<std::string> body = write == nullptr ? std::nullopt : BodyWithoutData(*write);
    if (body.has_value()) {
      write->body = *body;
      stores_data = true;
    }
    znodes::AppendRecord(*record, refused);
  }
  if (!stores_data) return std::nullopt;
  return znodes::WithNoSpace(refused);
}

}  // namespace lockstep::server
