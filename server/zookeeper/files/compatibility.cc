#include "server/zookeeper/files/compatibility.h"

#include <algorithm>
#include <set>

#include "absl/strings/escaping.h"
#include "kvsm/znodes/acl.h"
#include "kvsm/znodes/quota.h"

namespace lockstep::zookeeper::files {
namespace {

// A setData request has a header, two lengths and a version besides its path and data.
constexpr size_t kSetDataOverheadBytes = 20;

}  // namespace

std::string CompatibilityCheck::WhyUnmatchable(const znodes::Id& id) const {
  if (limits_.skips_acls || id.scheme == "world" || id.scheme == "ip") return "";
  std::string advice = "change them, or set --zookeeper-skip-acl";
  if (id.scheme == "sasl") {
    if (limits_.has_sasl) return "";
    advice = "set --zookeeper-jaas-file";
  } else if (id.scheme == "x509") {
    if (limits_.has_client_certificates) return "";
    advice = "set --zookeeper-secure-client-port and --trusted-ca-file";
  } else if (id.scheme == "digest") {
    // An id that is not a hash has matched no client of ZooKeeper either.
    constexpr size_t kHashSizes[] = {16, 20, 28, 32, 48, 64};
    std::string hash;
    if (!absl::Base64Unescape(std::string(id.id.substr(id.id.find(':') + 1)), &hash) ||
        hash.size() == limits_.digest_hash_bytes || !std::ranges::contains(kHashSizes, hash.size())) {
      return "";
    }
    advice = absl::StrCat("their hashes have ", hash.size() * 8,
                          " bits, so set --zookeeper-digest-algorithm to ZooKeeper's digestAlg",
                          hash.size() == 32 ? ", such as SHA-256" : "");
  }
  return absl::StrCat("ACL entries with the scheme '", std::string(id.scheme),
                      "' are kept, but no client can match them: ", advice);
}

void CompatibilityCheck::AddNode(const znodes::NodeRow& node, size_t acl_bytes) {
  std::set<std::string> warnings;
  for (const znodes::Acl& entry : node.acl) warnings.insert(WhyUnmatchable(entry.id));
  warnings.erase("");
  if (acl_bytes > znodes::kAclBytesMax) warnings.insert("ACLs above 64 KiB are kept, but no client can set one again");
  for (const std::string& warning : warnings) acl_warnings_[warning].Add(node.path);

  const size_t bytes = node.path.size() + node.data.value_or("").size();
  if (bytes + kSetDataOverheadBytes > limits_.request_bytes_max) large_nodes_.Add(node.path);
  largest_request_bytes_ = std::max(largest_request_bytes_, bytes + kSetDataOverheadBytes + acl_bytes);
  store_bytes_ += static_cast<int64_t>(znodes::kNodeOverheadBytes + bytes + acl_bytes);
}

void CompatibilityCheck::AddSession(int32_t timeout_millis) {
  shortest_timeout_millis_ = std::min(shortest_timeout_millis_, timeout_millis);
  longest_timeout_millis_ = std::max(longest_timeout_millis_, timeout_millis);
  store_bytes_ += znodes::kSessionQuotaBytes;
}

void CompatibilityCheck::Report(std::vector<std::string>& warnings) const {
  for (const auto& [warning, affected] : acl_warnings_) affected.Report(warning, warnings);
  large_nodes_.Report(
      absl::StrCat("some nodes are too large to be written again: raise --zookeeper-max-request-bytes to at least ",
                   largest_request_bytes_),
      warnings);
  if (longest_timeout_millis_ > limits_.session_timeout_millis_max) {
    warnings.push_back(
        absl::StrCat("some sessions will get a shorter timeout when their clients reconnect: raise "
                     "--zookeeper-max-session-timeout to ",
                     longest_timeout_millis_, "ms"));
  }
  if (shortest_timeout_millis_ < limits_.session_timeout_millis_min) {
    warnings.push_back(
        absl::StrCat("some sessions will get a longer timeout when their clients reconnect: lower "
                     "--zookeeper-min-session-timeout to ",
                     shortest_timeout_millis_, "ms"));
  }
  if (limits_.quota_bytes > 0 && store_bytes_ > limits_.quota_bytes) {
    warnings.push_back(absl::StrCat(
        "the tree exceeds the quota, so the cluster will refuse new data: raise --quota-backend-bytes well above ",
        store_bytes_));
  }
}

}  // namespace lockstep::zookeeper::files
