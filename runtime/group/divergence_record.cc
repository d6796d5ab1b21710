#include "runtime/group/divergence_record.h"

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kDivergedName = "diverged";
constexpr uint64_t kDivergedBytesMax = 64 << 10;

absl::Status DivergenceError(absl::string_view reason) {
  return absl::DataLossError(absl::StrCat(reason, " (the file '", kDivergedName,
                                          "' records this. Delete it only if you know that this node's state is right, "
                                          "as when Freeze yields different bytes for equal states)"));
}

}  // namespace

absl::Status RecordDivergence(Files& files, const absl::Status& why) {
  const absl::Status written = ReplaceFile(files, "", kDivergedName, std::string(why.message()));
  if (written.ok()) return DivergenceError(why.message());
  return absl::DataLossError(
      absl::StrCat(why.message(), ". Do not start it, because this could not be recorded: ", written.message()));
}

absl::Status CheckNotDiverged(Files& files) {
  const auto reason = ReadWholeFile(files, kDivergedName, kDivergedBytesMax);
  if (reason.ok()) return DivergenceError(*reason);
  return absl::IsNotFound(reason.status()) ? absl::OkStatus() : reason.status();
}

}  // namespace lockstep::runtime
