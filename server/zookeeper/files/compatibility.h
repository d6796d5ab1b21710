// CompatibilityCheck finds the imported data that the new cluster, with its flags, cannot serve as ZooKeeper did.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_COMPATIBILITY_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_COMPATIBILITY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/rows.h"

namespace lockstep::zookeeper::files {

// Affected counts the znodes to which one import warning applies.
struct Affected {
  void Add(std::string_view path) {
    if (count++ == 0) example = path;
  }
  void Report(const std::string& warning, std::vector<std::string>& warnings) const {
    if (count > 0) warnings.push_back(absl::StrCat(warning, " (nodes: ", count, ", for example ", example, ")"));
  }

  uint64_t count = 0;
  std::string example;
};

// ServingLimits describes the new cluster.
struct ServingLimits {
  size_t digest_hash_bytes = 20;
  bool has_sasl = false;
  bool has_client_certificates = true;
  bool skips_acls = false;
  size_t request_bytes_max = SIZE_MAX;
  int32_t session_timeout_millis_min = 0;
  int32_t session_timeout_millis_max = INT32_MAX;
  int64_t quota_bytes = 0;  // There is no quota unless this is positive.
};

class CompatibilityCheck {
 public:
  explicit CompatibilityCheck(const ServingLimits& limits) : limits_(limits) {}

  // `acl_bytes` is the size of the node's encoded ACL.
  void AddNode(const znodes::NodeRow& node, size_t acl_bytes);
  void AddSession(int32_t timeout_millis);
  void Report(std::vector<std::string>& warnings) const;

 private:
  // Returns the warning about an ACL entry that no client can match, or an empty string.
  std::string WhyUnmatchable(const znodes::Id& id) const;

  const ServingLimits limits_;
  std::map<std::string, Affected> acl_warnings_;
  Affected large_nodes_;
  size_t largest_request_bytes_ = 0;
  int32_t shortest_timeout_millis_ = INT32_MAX;
  int32_t longest_timeout_millis_ = 0;
  int64_t store_bytes_ = 0;
};

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_COMPATIBILITY_H_
