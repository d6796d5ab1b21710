// This is the master of a file system. Several run at once, each with an embedded member. The winner of an election
// is the primary, which records new files in a journal on shared storage. The others are standbys.
#ifndef LOCKSTEP_EXAMPLES_STANDBY_MASTER_H_
#define LOCKSTEP_EXAMPLES_STANDBY_MASTER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "lockstep/kv_server.h"

namespace standby {

// A Journal refuses every call whose token is lower than one that it has seen.
class Journal {
 public:
  virtual ~Journal() = default;
  // Returns the number of entries, or nothing if the call is refused.
  virtual std::optional<size_t> Open(int64_t token) = 0;
  // Returns false if the call is refused.
  virtual bool Write(int64_t token, size_t position, const std::string& entry) = 0;
};

// Returns 1 when the member has failed. Without `is_fenced`, the master relies on the election alone, which is a bug.
int RunMaster(const lockstep::kv::ServerOptions& options, Journal& journal, bool is_fenced);

}  // namespace standby

#endif  // LOCKSTEP_EXAMPLES_STANDBY_MASTER_H_
