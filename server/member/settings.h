// Settings: a member's name, addresses, directory, timeouts and limits. server/lockstepd derives them from its flags.
#ifndef LOCKSTEP_SERVER_MEMBER_SETTINGS_H_
#define LOCKSTEP_SERVER_MEMBER_SETTINGS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/driver/driver_options.h"
#include "server/common/url.h"
#include "server/zookeeper/options.h"

namespace lockstep::server {

// RestoreOptions configures a restore (restore/restore.h).
//
// By default, a restore raises the revision and ZooKeeper's zxid to the Unix time in microseconds, and compacts the
// history. Only the complete data directory of a stopped etcd or ZooKeeper continues without that.
struct RestoreOptions {
  // If this number is positive, the restore adds exactly that much instead, and compacts. Revisions and fencing tokens
  // go back if the replaced cluster was further ahead of the backup.
  int64_t bump_revision = 0;
  // If true, the restore accepts a backup whose SHA-256 is missing or wrong, and ZooKeeper's files with a gap.
  bool skip_hash_check = false;
  // Names ZooKeeper's dataLogDir, for an import of its dataDir. It is empty if the dataDir holds the transaction log.
  std::string zookeeper_data_log_dir{};
  // If true and `bump_revision` is 0, the restored store has the backup's revision and history. Revisions and fencing
  // tokens that were issued after the backup are then issued again.
  bool keep_revision = false;
};

// Returns the microseconds of a duration such as "1h30m", or nothing if `text` is not a duration.
std::optional<int64_t> ParseDuration(std::string_view text);

// Returns the highest cluster version that this program supports.
uint32_t NewestClusterVersion();

// LogRotation holds the settings of --log-rotation-config-json.
struct LogRotation {
  uint64_t bytes_max = 0;   // A file is rotated at this size.
  int64_t days_max = 0;     // Files older than this are removed. Zero means no limit.
  size_t files_max = 0;     // At most this many rotated files are kept. Zero means no limit.
  bool local_time = false;  // If true, the names of rotated files use the local time, and not UTC.
};

struct TlsSettings {
  // The paths of the PEM files. An empty path means that there is no such file.
  struct Paths {
    std::string certificate;
    std::string key;
    std::string authority;
    std::string revoked;
  };

  Paths files;
  bool automatic = false;  // The files are made when the server starts.
  bool demands_certificates = false;
  bool skips_host_check = false;          // Of members that call.
  std::vector<std::string> common_names;  // Whose certificates are accepted; empty: everybody's.
  std::vector<std::string> hosts;         // For which they must be valid.

  bool is_set() const { return automatic || !files.certificate.empty(); }
};

// ZooKeeper's client protocol is served only if one of the two addresses is set.
struct ZooKeeperSettings {
  std::string address;         // Clients without TLS connect to this "host:port".
  std::string secure_address;  // Clients with TLS connect to this one, which uses Settings::client_tls.
  zookeeper::Options options;
  // If Settings::client_tls has an authority, a TLS client must show a certificate, may show one, or is not asked.
  enum class ClientAuth : uint8_t { kNeed, kWant, kNone };
  ClientAuth client_auth = ClientAuth::kNeed;
  bool unifies_port = false;  // If true, `address` also serves clients with TLS.
  // These URLs serve the read-only commands of ZooKeeper's AdminServer below `admin_path`.
  std::vector<Url> admin_urls;
  std::string admin_path = "/commands";

  bool is_enabled() const { return !address.empty() || !secure_address.empty(); }
  bool has_tls() const { return !secure_address.empty() || (unifies_port && !address.empty()); }
};

// The timeouts and limits default to the values of the flags. lockstepd scales the memory limits to the machine.
struct Settings {
  std::string name;
  std::string data_dir;

  std::vector<Url> listen_clients;
  std::vector<Url> listen_metrics;
  std::vector<Url> listen_peers;         // At least one; all with TLS, or none.
  std::vector<std::string> client_urls;  // Advertised.
  std::vector<std::string> peer_urls;    // Advertised, in order of the alphabet.
  bool names_peer_urls = false;          // --initial-advertise-peer-urls was said.

  std::map<std::string, std::vector<std::string>> initial_cluster;  // Peer URLs by name.
  bool names_cluster = false;                                       // --initial-cluster was said.
  bool joins = false;                                               // A cluster that is there.
  std::string token;
  bool may_vote_twice = false;  // Dangerous: NodeOptions::unsafe_may_vote_twice.
  bool forces_new_cluster = false;

  std::string auth_token;  // As --auth-token says it.
  int64_t auth_token_ttl_seconds = 300;
  int bcrypt_cost = 10;
  std::function<bool()> awaits_auth;  // An embedded server sets this, which is passed on to ServiceOptions.

  TlsSettings client_tls;
  TlsSettings peer_tls;
  int certificate_years = 1;  // Of those that are made automatically.
  std::string ciphers;
  bool allows_tls_1_2 = true;        // Clients.
  std::vector<std::string> hosts;    // --host-whitelist; "*" allows any.
  std::vector<std::string> origins;  // --cors; "*" allows any.

  int64_t heartbeat_micros = 100'000;
  int64_t election_timeout_micros = runtime::kDefaultElectionTimeoutMicros;
  uint64_t snapshot_entries = 100'000;
  uint64_t recording_bytes = 256 << 20;
  bool records_answers = false;
  std::string answers_salt;
  int64_t quota_bytes = int64_t{2} << 30;
  int64_t resident_quota_bytes = 0;  // If positive, this limits the leases, users and znodes, which stay in memory.
  std::function<bool(int64_t resident_bytes)> is_heap_full;  // This is passed on to ServiceOptions.
  std::function<bool()> is_memory_short;                     // While this returns true, all accounts count as short.
  bool backups_are_images = false;                           // Not in etcd's form.
  bool keeps_on_disk = false;                                // Keys and values: --storage-engine=disk.
  uint64_t cache_bytes = 512 << 20;                          // Then.
  size_t request_bytes_max = 3 << 19;
  uint64_t response_bytes_max = 1 << 30;
  uint32_t transaction_operations_max = 128;
  uint32_t calls_max = 1 << 16;
  // The data and the clients share this much memory, and the next three cap their parts of it. 0 sets no total.
  uint64_t memory_bytes = 0;
  uint64_t client_buffer_bytes_max = 256 << 20;
  uint64_t client_connections_max = 1 << 16;
  uint64_t watch_bytes_max = 1 << 30;
  int64_t keepalive_interval_micros = 7'200'000'000;
  int64_t keepalive_timeout_micros = 20'000'000;
  int64_t progress_notify_micros = 600'000'000;
  bool checks_state_at_start = true;
  int64_t state_check_interval_micros = 60'000'000;  // 0 turns the periodic corruption check off.
  int64_t compaction_micros = 0;                     // History older than this is compacted; 0: none.
  int64_t compaction_revisions = 0;                  // All but so many revisions are compacted; 0: none.
  bool has_gateway = true;                           // Calls as JSON.
  std::string advertised_version = "3.7.1";
  std::string log_level;
  std::vector<std::string> log_outputs;
  std::optional<LogRotation> log_rotation;
  std::vector<std::string> remarks;  // What operators should know of their flags.

  ZooKeeperSettings zookeeper;

  // No flag sets these four, which serve members that are embedded in a program.
  bool has_peer_port = true;                            // If false, the member must be the only one of its cluster.
  int64_t compaction_check_micros = 300'000'000;        // How often `compaction_revisions` is enforced.
  int64_t compaction_revisions_near_quota = INT64_MAX;  // It lowers that limit while half of the quota is in use.
  bool manages_quota = false;                           // See server/etcd/service/quota_keeper.h.

  // No flag sets these three. The simulator uses them to mix cluster versions, and to make small data take the
  // code paths for large data (ServiceOptions::threshold_divisor).
  uint32_t cluster_version_max = NewestClusterVersion();
  uint64_t threshold_divisor = 1;
  uint64_t segment_bytes = 64 << 20;  // This is the size of a log file.

  uint32_t learners_max = 1;  // While this member leads, it admits this many learners.
  bool is_observer = false;   // If true, this member serves all clients even while it is a learner.
  // If true, the operator has chosen the election timeout, and the shortest lease follows from it as in etcd.
  bool names_election_timeout = false;
  // If this is set, the member polls it for the present value of `memory_bytes`. A default quota or cache follows it.
  std::function<uint64_t()> read_memory_bytes;
  // If this is set, it is called after each such poll, and may return free memory to the system.
  std::function<void(bool has_shrunk)> trim_heap;
};

// Returns true if members use TLS among themselves and verify each other's certificates.
bool AuthenticatesPeers(const Settings& settings);
// Returns true if the certificate of a member that connects must be valid for the host of its peer URL.
bool ChecksPeerHosts(const Settings& settings);

// Returns true if a ZooKeeper client can get an x509 identity.
bool VerifiesZooKeeperCertificates(const Settings& settings);
// Returns true if the secure ZooKeeper port refuses a client without a certificate.
bool RequiresZooKeeperCertificates(const Settings& settings);

// Whether a member that has no files yet can found or join a cluster with these: its name and URLs are in
// --initial-cluster. Of no account later. Errors: InvalidArgument naming the flag.
absl::Status CheckInitialCluster(const Settings& settings);

// The number of the cluster whose founders these are: the same wherever the same flags are given.
uint64_t FoundedClusterId(const Settings& settings);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_SETTINGS_H_
