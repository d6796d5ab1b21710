// Checks that users can read exactly the keys that their permissions allow.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/sim/service/judge.h"

namespace lockstep::sim {
namespace {

std::string Text(const std::string& user, const std::string& key, const std::string& end) {
  return absl::StrCat(user, " and '", key, "'", end.empty() ? "" : " to '", end, end.empty() ? "" : "'");
}

}  // namespace

// Checks that `user` was allowed to read the range from `key` to `end`, in a read that succeeded at `revision`. The
// store can stay at one revision for several log positions. The user must have had read permission at one or more
// of them.
void Judge::ShownTo(const std::string& user, const Asked& asked, bool fresh, const std::string& key,
                    const std::string& end, int64_t revision) {
  Reached(ServiceGoal::kGuestServed);
  if (!ledger_.IsShown(revision)) {
    return Fail("LogOrderProp", absl::StrCat("a user is shown revision ", revision, ", which no state ever had"));
  }
  const size_t first = std::max(fresh ? asked.told : 0, ledger_.FirstAt(revision));
  if (ledger_.CouldRead(user, key, end, first, ledger_.LastAt(revision))) return;
  Fail("AccessProp", absl::StrCat(Text(user, key, end), ": shown at revision ", revision, ", closed at positions ",
                                  first, " to ", ledger_.LastAt(revision)));
}

// Checks a watch event for a change of `key` at `revision`. `user` must have had permission to read `key` at some
// log position between that change and now.
void Judge::ToldTo(const std::string& user, const std::string& key, int64_t revision) {
  Reached(ServiceGoal::kGuestWatchTold);
  const std::optional<size_t> first = ledger_.FirstWith(revision);
  if (first.has_value() && ledger_.CouldRead(user, key, "", *first, ledger_.size())) return;
  Fail("AccessProp", absl::StrCat(Text(user, key, ""), ": a watch reports its change at revision ", revision,
                                  ", since which it was closed"));
}

void Judge::ClosedTo(const std::string& user, const Asked& asked, bool fresh, const std::string& key,
                     const std::string& end) {
  Reached(ServiceGoal::kGuestRefused);
  const size_t first = fresh ? asked.told : 0;
  if (!ledger_.CouldAlwaysRead(user, key, end, first, ledger_.size())) return;
  Fail("AccessProp", absl::StrCat(Text(user, key, end), ": refused, and open since position ", first));
}

void Judge::LoginAnswered(const std::string& user, const Asked& asked, const std::string& hash, bool is_accepted) {
  Reached(is_accepted ? ServiceGoal::kLoggedIn : ServiceGoal::kLoginRefused);
  const std::vector<std::string> hashes = ledger_.PasswordsOf(user, asked.told, ledger_.size());
  // A login may be refused if the password is changed while it is in progress, even to the same password.
  if (is_accepted ? std::ranges::contains(hashes, hash) : hashes != std::vector{hash}) return;
  Fail("LoginProp", absl::StrCat(user, is_accepted ? " logged in with a wrong" : " was refused with the right",
                                 " password, at positions ", asked.told, " to ", ledger_.size()));
}

void Judge::PutAnswered(const std::string& user, const Asked& asked, const std::string& key, size_t login_position,
                        bool is_acknowledged) {
  Reached(is_acknowledged ? ServiceGoal::kGuestWrote : ServiceGoal::kGuestWriteDenied);
  for (size_t position = asked.told + 1; position <= ledger_.size(); ++position) {
    const Ledger::Entry& entry = ledger_.at(position);
    if (entry.error != kvsm::Error::kNone || entry.body != asked.request) continue;
    const std::string put = absl::StrCat(Text(user, key, ""), ": the put at position ", position, " was applied");
    if (!is_acknowledged) return Fail("AccessProp", absl::StrCat(put, ", but its client was denied"));
    if (!ledger_.CouldWrite(user, key, position)) return Fail("AccessProp", absl::StrCat(put, " without permission"));
    if (ledger_.PasswordsOf(user, login_position, position).size() > 1) {
      return Fail("LoginProp", absl::StrCat(put, " with a token from before a password change"));
    }
  }
}

}  // namespace lockstep::sim
