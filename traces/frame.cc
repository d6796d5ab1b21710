#include "traces/frame.h"

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "traces/format.h"

namespace lockstep::traces {

std::string FirstLine() { return absl::StrCat(std::string(kMagic), kFormatVersion, "\n"); }

absl::Status AppendFrame(const proto::Record& record, std::string* to) {
  const size_t bytes = record.ByteSizeLong();
  if (bytes > kRecordBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat(bytes, " bytes, more than ", kRecordBytesMax));
  }
  const std::string body = record.SerializeAsString();
  AppendLittle(*to, static_cast<uint32_t>(bytes));
  AppendLittle(*to, Crc32c(body));
  *to += body;
  return absl::OkStatus();
}

}  // namespace lockstep::traces
