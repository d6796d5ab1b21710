// Options configures the ZooKeeper server of one member.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_OPTIONS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace lockstep::zookeeper {

class SaslExchange;

struct Options {
  // The session timeout that a client asks for is clamped to this range.
  int32_t session_timeout_millis_min = 4'000;
  int32_t session_timeout_millis_max = 40'000;

  // The server responds to clients only while it holds a lease, that is, if the leader has accepted a batch within
  // the last `lease_millis`. That entry proves that its sessions are alive. If the server crashes, its sessions
  // expire up to this much later than their timeout. A shorter lease costs more log entries on an idle server (four
  // for each lease period), and delays responses during elections. It must be the same on all members.
  int32_t lease_millis = 2'000;
  // The server refuses connections once it has been without its lease (see `lease_millis`) for this long, or for two
  // election timeouts if that is longer.
  int32_t cut_off_millis = 1'000;

  // A connection is closed if it sends a request of more than this many bytes. This is ZooKeeper's jute.maxbuffer.
  size_t request_bytes_max = (1 << 20) - 1;
  // A read whose response would exceed this many bytes fails with a marshalling error.
  size_t response_bytes_max = 64 << 20;
  // The server stops reading from a connection that has this many unanswered requests.
  size_t requests_in_flight_max = 1'024;
  // One connection may buffer a sixteenth of this. A server outside a member also takes its budget from it.
  size_t buffer_bytes_max = 256 << 20;
  // A connection is closed if its watches would take more memory than `connection_watch_bytes_max`, or if the
  // watches of all connections would take more than `watch_bytes_max`.
  size_t connection_watch_bytes_max = 128 << 20;
  size_t watch_bytes_max = 1 << 30;
  // These limit the number of connections, in total and per client address. Further connections are closed at once. A
  // per-address limit of 0 means no limit.
  size_t connections_max = 1 << 16;
  size_t connections_per_address_max = 0;
  // If set, a server outside a member treats its memory as short while this returns true.
  std::function<bool()> is_memory_short;

  // Lists the enabled four-letter words, or "*" for all of them. "srvr" is always enabled.
  std::vector<std::string> four_letter_words;
  // A client that logs in as this digest identity ("user:base64(hash(user:password))") passes every permission check.
  std::string super_digest;
  // The four-letter word "conf" prints these "name=value" lines before those of the options above.
  std::vector<std::string> configuration_lines;

  // Digest identities use this hash function. The name is Java's, such as "SHA1", "SHA-256" or "SHA3-256".
  std::string digest_algorithm = "SHA1";
  // Maps each user of SASL's mechanism DIGEST-MD5 to the password.
  std::map<std::string, std::string> sasl_passwords;
  // Starts an exchange of SASL's mechanism GSSAPI (sasl.h). If it is null, Kerberos logins fail.
  // Its steps run on another thread, one at a time.
  std::function<std::shared_ptr<SaslExchange>()> start_kerberos;
  // These SASL identities pass every permission check.
  std::vector<std::string> sasl_super_users;
  // If this list is not empty, a connection is served only once it has an identity of one of these schemes.
  std::vector<std::string> required_schemes;
  // If true, every connection passes every permission check.
  bool skips_acls = false;
  // If true, a server without a majority serves reads to the clients that ask for read-only mode.
  bool allows_read_only = true;
  // If true, a connection stays open after a failed SASL login, unless `required_schemes` has "sasl".
  bool allows_failed_sasl = false;
  // Maps a user of DIGEST-MD5 to the sasl identity, if that differs from the name.
  std::map<std::string, std::string> sasl_identities;

  bool has_sasl() const { return !sasl_passwords.empty() || start_kerberos != nullptr; }
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_OPTIONS_H_
