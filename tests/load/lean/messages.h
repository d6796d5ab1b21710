// These functions encode the requests of etcd's KV service and check its responses, without allocating.
#ifndef LOCKSTEP_TESTS_LOAD_LEAN_MESSAGES_H_
#define LOCKSTEP_TESTS_LOAD_LEAN_MESSAGES_H_

#include <string>
#include <string_view>

namespace lockstep::lean_load {

inline constexpr std::string_view kPutMethod = "/etcdserverpb.KV/Put";
inline constexpr std::string_view kRangeMethod = "/etcdserverpb.KV/Range";

// EncodePut and EncodeRange replace the contents of `out` with the encoded request.
void EncodePut(std::string_view key, std::string_view value, std::string& out);
void EncodeRange(std::string_view key, bool is_serializable, std::string& out);

// Returns true if `message` is a well-formed response whose header has a revision.
bool HasRevision(std::string_view message);
// Returns true if `message` is a well-formed RangeResponse that has a revision, `key`, and no other key.
bool HasOnlyKey(std::string_view message, std::string_view key);

}  // namespace lockstep::lean_load

#endif  // LOCKSTEP_TESTS_LOAD_LEAN_MESSAGES_H_
