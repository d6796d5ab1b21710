// An Ancestry lists the identities (roster.h) of a group that has been restored or restarted by force:
// first its present one, and then those that forced restarts have replaced. It is empty for any other group.
//
// Every member stores the ancestry before it takes part, so any of them can stop the former members.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ANCESTRY_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ANCESTRY_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::runtime {

using Ancestry = std::vector<uint64_t>;

// Returns the identity that a forced restart gives to the group with the identity `former`, which is 0 if unknown. The
// low half stays, so that the survivor recognizes even the former members that have never heard of it.
uint64_t ForcedIdentityOf(uint64_t former, uint64_t random);
// Returns true if forced restarts have derived the two identities from the same one.
bool AreRelated(uint64_t identity, uint64_t other);

// Returns the ancestry after a forced restart of a group that has had `ancestry` and `identity`.
Ancestry ForcedAncestryOf(Ancestry ancestry, uint64_t identity, uint64_t random);
// Returns true if a forced restart in `ancestry` has replaced the group with `identity`.
bool Supersedes(const Ancestry& ancestry, uint64_t identity);

// Encodes an ancestry as decimal numbers, which spaces separate.
std::string EncodeAncestry(const Ancestry& ancestry);
// Returns an empty ancestry if `text` is malformed.
Ancestry DecodeAncestry(std::string_view text);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ANCESTRY_H_
