#include "server/etcd/service/parsed_request.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "kvsm/fields.h"
#include "kvsm/parse.h"
#include "server/etcd/service/errors.h"

namespace lockstep::server {
namespace {

using google::protobuf::Descriptor;

// A parsed field takes about this much memory in addition to its contents, and at least two bytes on the wire.
constexpr size_t kParsedFieldBytes = 80;
// A request may grow by this much without a reservation.
constexpr size_t kUnreservedBytes = 4 << 10;
// One request may take this much however small the account is.
constexpr size_t kParsedBytesMin = 16 << 20;

// Adds an upper bound on the number of fields in `message`, including those of nested messages, to `count`. Returns
// false if the messages are nested too deeply.
bool CountFields(const Descriptor& type, std::string_view message, int depth, size_t& count) {
  if (depth > kvsm::kMessageDepthMax) return false;
  for (kvsm::Field field; !message.empty(); ++count) {
    if (const size_t rest = message.size(); !kvsm::TakeField(message, field)) {
      count += rest / 2;
      break;
    }
    const auto* const declared = field.bytes.empty() ? nullptr : type.FindFieldByNumber(static_cast<int>(field.number));
    const Descriptor* const nested = declared != nullptr ? declared->message_type() : nullptr;
    if (nested != nullptr && !CountFields(*nested, field.bytes, depth + 1, count)) return false;
  }
  return true;
}

}  // namespace

RpcStatus EstimateParsedBytes(const Descriptor& type, std::string_view request, const runtime::MemoryBudget& memory,
                              size_t& bytes) {
  bytes = 0;
  if (request.size() / 2 * kParsedFieldBytes <= kUnreservedBytes) return {};
  size_t fields = 0;
  if (!CountFields(type, request, 0, fields)) return NestedTooDeeply();
  if (fields * kParsedFieldBytes > kUnreservedBytes) bytes = fields * kParsedFieldBytes;
  // A parsed request may have to take its memory from the floors of the other accounts.
  constexpr size_t kPoolDivisor = 12;
  const runtime::MemoryLimits& limits = memory.limits();
  const size_t bytes_max =
      std::max(std::min(limits.caps[runtime::Account::kWork], limits.total_bytes / kPoolDivisor), kParsedBytesMin);
  if (bytes <= bytes_max) return {};
  return Explained(kvsm::Error::kRequestTooLarge, absl::StrCat("it has more than ", bytes_max / kParsedFieldBytes,
                                                               " fields; split it, or give the member more memory"));
}

}  // namespace lockstep::server
