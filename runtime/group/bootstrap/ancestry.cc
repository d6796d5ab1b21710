#include "runtime/group/bootstrap/ancestry.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "runtime/group/bootstrap/roster.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kLineageBits = UINT32_MAX;
constexpr size_t kAncestorsMax = 32;

}  // namespace

uint64_t ForcedIdentityOf(uint64_t former, uint64_t random) {
  // Snapshots are not tied to an identity with the bit kChosenByLeader, so those of the former group stay valid.
  const uint64_t identity = former == 0 ? random : former ^ ((random & ~kLineageBits) | (kLineageBits + 1));
  return identity | roster::kChosenByLeader;
}

bool AreRelated(uint64_t identity, uint64_t other) { return ((identity ^ other) & kLineageBits) == 0; }

Ancestry ForcedAncestryOf(Ancestry ancestry, uint64_t identity, uint64_t random) {
  if (ancestry.empty() && identity != 0) ancestry = {identity};
  ancestry.insert(ancestry.begin(), ForcedIdentityOf(identity, random));
  ancestry.resize(std::min(ancestry.size(), kAncestorsMax));
  return ancestry;
}

bool Supersedes(const Ancestry& ancestry, uint64_t identity) {
  if (ancestry.empty() || identity == 0 ||
      (identity | roster::kChosenByLeader) == (ancestry.front() | roster::kChosenByLeader))
    return false;
  // Release 0.3.0 recorded no ancestors, but every forced identity shows the founders' one from which it derives.
  const bool is_origin =
      (ancestry.front() & ~identity & roster::kChosenByLeader) != 0 && AreRelated(ancestry.front(), identity);
  return is_origin || std::ranges::contains(ancestry, identity);
}

std::string EncodeAncestry(const Ancestry& ancestry) { return absl::StrJoin(ancestry, " "); }

Ancestry DecodeAncestry(std::string_view text) {
  Ancestry ancestry;
  for (const auto word : absl::StrSplit(std::string(text), ' ')) {
    uint64_t identity = 0;
    if (ancestry.size() == kAncestorsMax || !absl::SimpleAtoi(word, &identity) || identity == 0) return {};
    ancestry.push_back(identity);
  }
  return ancestry;
}

}  // namespace lockstep::runtime
