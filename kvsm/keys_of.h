// These functions list the keys that a request or command will look up, so that they can be prefetched from disk.
//
// Only single keys at the current revision are listed. Ranges and reads at older revisions are not.
#ifndef LOCKSTEP_KVSM_KEYS_OF_H_
#define LOCKSTEP_KVSM_KEYS_OF_H_

#include <string_view>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "kvsm/engine.h"

namespace lockstep::kvsm {

// Each of these functions appends the keys that its request will look up to `keys`.
void AddKeysOf(const etcdserverpb::RangeRequest& request, std::vector<WantedKey>& keys);
void AddKeysOf(const etcdserverpb::TxnRequest& request, std::vector<WantedKey>& keys);
void AddKeysOfCommand(std::string_view command, std::vector<WantedKey>& keys);

// Returns the key of a put command as a view into `command`, or an empty view for other commands. The call is cheap.
std::string_view KeyOfPut(std::string_view command);

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_KEYS_OF_H_
