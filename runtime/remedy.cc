#include "runtime/remedy.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kRemedyPayload = "lockstep/remedy";
constexpr std::array kActionNames = {"repeat",     "change-request",  "inspect",        "repair-files",
                                     "add-member", "rebuild-replica", "remove-replica", "force-restart",
                                     "restore",    "delete-objects"};
static_assert(kActionNames.size() == static_cast<size_t>(Remedy::Action::kDeleteObjects) + 1);

Remedy::Action UsualAction(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kDataLoss:
      return Remedy::Action::kRepairFiles;
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kNotFound:
      return Remedy::Action::kInspect;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kPermissionDenied:
      return Remedy::Action::kChangeRequest;
    default:
      return Remedy::Action::kRepeat;
  }
}

}  // namespace

const char* ToString(Remedy::Action action) { return kActionNames.at(static_cast<size_t>(action)); }

absl::Status WithRemedy(absl::Status status, Remedy remedy) {
  status.SetPayload(kRemedyPayload, absl::Cord(absl::StrCat(ToString(remedy.action), " ", remedy.process)));
  return status;
}

Remedy RemedyOf(const absl::Status& error) {
  const std::pair<std::string, std::string> words =
      absl::StrSplit(std::string(error.GetPayload(kRemedyPayload).value_or(absl::Cord())), ' ');
  const auto* const name = std::find(kActionNames.begin(), kActionNames.end(), words.first);
  uint32_t process = 0;
  if (name == kActionNames.end() || !absl::SimpleAtoi(words.second, &process)) return {UsualAction(error.code())};
  return {static_cast<Remedy::Action>(name - kActionNames.begin()), process};
}

}  // namespace lockstep::runtime
