#include "server/lockstepd/zookeeper_flags.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "runtime/codec/frame.h"
#include "runtime/posix/file_calls.h"
#include "runtime/posix/socket_address.h"
#include "server/lockstepd/gssapi_loader.h"
#include "server/lockstepd/jaas_file.h"
#include "server/member/posix/memory_limit.h"
#include "server/zookeeper/hashes.h"
#include "server/zookeeper/kerberos.h"
#include "server/zookeeper/server.h"

namespace lockstep::server {
namespace {

constexpr char kNeedsCertificate[] = "TLS needs --cert-file and --key-file, or --auto-tls";

absl::Status BadZooKeeperFlag(const std::string& flag, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("--", flag, ": ", why));
}

// Returns the host in the form that "host:port" needs, which has an IPv6 address in brackets.
absl::StatusOr<std::string> ReadZooKeeperHost(const FlagValues& flags, const std::string& flag) {
  std::string host = flags.Text(flag);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (!host.empty() && host.find_first_of(":/,[] ") == std::string::npos) return host;
  if (runtime::ParseNumericHost(host, 0).has_value()) return "[" + host + "]";
  return BadZooKeeperFlag(flag, "must be one host name or IP address without a port; :: selects all interfaces");
}

// Returns "" if the port is not set.
absl::StatusOr<std::string> ReadZooKeeperAddress(const FlagValues& flags, const std::string& port_flag,
                                                 const std::string& host_flag) {
  if (flags.Text(port_flag).empty()) return std::string();
  uint32_t port = 0;
  if (!absl::SimpleAtoi(flags.Text(port_flag), &port) || port > UINT16_MAX) {
    return BadZooKeeperFlag(port_flag, "must be a port number up to 65535; --zookeeper-client-address sets the host");
  }
  const auto host = ReadZooKeeperHost(flags, flags.Text(host_flag).empty() ? "zookeeper-client-address" : host_flag);
  if (!host.ok()) return host.status();
  return absl::StrCat(*host, ":", port);
}

absl::Status ReadZooKeeperAddresses(const FlagValues& flags, Settings& settings) {
  auto plain = ReadZooKeeperAddress(flags, "zookeeper-client-port", "zookeeper-client-address");
  if (!plain.ok()) return plain.status();
  auto secure = ReadZooKeeperAddress(flags, "zookeeper-secure-client-port", "zookeeper-secure-client-address");
  if (!secure.ok()) return secure.status();
  if (!secure->empty() && !settings.client_tls.is_set()) {
    return BadZooKeeperFlag("zookeeper-secure-client-port", kNeedsCertificate);
  }
  if (!secure->empty() && *secure == *plain && !secure->ends_with(":0")) {
    return BadZooKeeperFlag("zookeeper-secure-client-port", "must differ from --zookeeper-client-port");
  }
  settings.zookeeper.address = *std::move(plain);
  settings.zookeeper.secure_address = *std::move(secure);
  return absl::OkStatus();
}

absl::Status ReadZooKeeperTls(const FlagValues& flags, Settings& settings) {
  settings.zookeeper.unifies_port = flags.Switch("zookeeper-port-unification");
  if (settings.zookeeper.unifies_port && !settings.client_tls.is_set()) {
    return BadZooKeeperFlag("zookeeper-port-unification", kNeedsCertificate);
  }
  const std::string mode = flags.Text("zookeeper-client-auth");
  if (mode.empty()) return absl::OkStatus();
  if (mode != "need" && mode != "want" && mode != "none") {
    return BadZooKeeperFlag("zookeeper-client-auth", "must be need, want or none");
  }
  if (mode != "none" && settings.client_tls.files.authority.empty()) {
    return BadZooKeeperFlag("zookeeper-client-auth", mode + " needs --trusted-ca-file");
  }
  using enum ZooKeeperSettings::ClientAuth;
  settings.zookeeper.client_auth = mode == "need" ? kNeed : mode == "want" ? kWant : kNone;
  return absl::OkStatus();
}

absl::Status ReadAdminServer(const FlagValues& flags, Settings& settings) {
  for (const std::string& text : flags.List("zookeeper-admin-urls")) {
    const auto url = ParseUrl(text);
    if (!url.ok()) return BadZooKeeperFlag("zookeeper-admin-urls", std::string(url.status().message()));
    if (url->is_secure && !settings.client_tls.is_set())
      return BadZooKeeperFlag("zookeeper-admin-urls", kNeedsCertificate);
    settings.zookeeper.admin_urls.push_back(*url);
  }
  std::string& path = settings.zookeeper.admin_path = flags.Text("zookeeper-admin-path");
  if (!path.starts_with('/') || path.find_first_of(" \"<>&?#") != std::string::npos) {
    return BadZooKeeperFlag("zookeeper-admin-path", "must be the path of a URL, such as /commands");
  }
  if (path.ends_with('/')) path.pop_back();
  return absl::OkStatus();
}

absl::Status ReadSessionTimeout(const FlagValues& flags, const std::string& flag, int32_t& millis) {
  const int64_t given = flags.DurationMicros(flag) / 1000;
  if (given < 1 || given > kSessionTimeoutMillisMax)
    return BadZooKeeperFlag(flag, "must be from 1ms to 24h, with a unit, such as 4s");
  millis = static_cast<int32_t>(given);
  return absl::OkStatus();
}

absl::Status ReadSessionTimeouts(const FlagValues& flags, zookeeper::Options& options) {
  absl::Status status = ReadSessionTimeout(flags, "zookeeper-min-session-timeout", options.session_timeout_millis_min);
  status.Update(ReadSessionTimeout(flags, "zookeeper-max-session-timeout", options.session_timeout_millis_max));
  if (!status.ok() || options.session_timeout_millis_min <= options.session_timeout_millis_max) return status;
  return BadZooKeeperFlag(
      "zookeeper-min-session-timeout",
      "must not exceed --zookeeper-max-session-timeout, which is " + flags.Text("zookeeper-max-session-timeout"));
}

absl::Status ReadZooKeeperRequestLimit(const FlagValues& flags, Settings& settings) {
  constexpr uint64_t kLeast = 1024;
  // A ZooKeeper request may be at most half as large as the largest message between members. It shares its log entry
  // with other requests, and the whole entry must fit into one such message.
  constexpr uint64_t kMost = runtime::FrameLimits{}.payload_bytes_max / 2;
  const uint64_t bytes = flags.Number("zookeeper-max-request-bytes");
  if (bytes < kLeast || bytes > kMost) {
    return BadZooKeeperFlag("zookeeper-max-request-bytes", absl::StrCat("must be from ", kLeast, " to ", kMost));
  }
  if (bytes > ZooKeeperBufferBytes(settings) / 4) {
    return BadZooKeeperFlag("zookeeper-max-request-bytes",
                            absl::StrCat("must not exceed a quarter of --max-client-buffer-bytes, which counts as ",
                                         ZooKeeperBufferBytes(settings)));
  }
  settings.zookeeper.options.request_bytes_max = bytes;
  return absl::OkStatus();
}

absl::Status ReadFourLetterWords(const FlagValues& flags, zookeeper::Options& options) {
  options.four_letter_words = flags.List("zookeeper-4lw-commands-whitelist");
  const absl::Status status = zookeeper::CheckOptions({.four_letter_words = options.four_letter_words});
  return status.ok() ? status : BadZooKeeperFlag("zookeeper-4lw-commands-whitelist", std::string(status.message()));
}

// Reads the digest algorithm and the super digest. The error message omits an invalid digest, because it may be a
// password.
absl::Status ReadSuperDigest(const FlagValues& flags, zookeeper::Options& options) {
  options.digest_algorithm = flags.Text("zookeeper-digest-algorithm");
  const size_t hash_bytes = zookeeper::HashOf(options.digest_algorithm, "").size();
  if (hash_bytes == 0)
    return BadZooKeeperFlag("zookeeper-digest-algorithm",
                            "must be a name such as SHA1, SHA-256 or SHA3-256 that OpenSSL's configuration allows");
  options.super_digest = flags.Text("zookeeper-super-digest");
  if (options.super_digest.empty()) return absl::OkStatus();
  const size_t colon = options.super_digest.find(':');
  const std::string encoded = colon == std::string::npos ? "" : options.super_digest.substr(colon + 1);
  std::string hash;
  if (absl::Base64Unescape(encoded, &hash) && hash.size() == hash_bytes && absl::Base64Escape(hash) == encoded) {
    return absl::OkStatus();
  }
  return BadZooKeeperFlag("zookeeper-super-digest",
                          "must be USER:HASH, where HASH is the output of "
                          "'printf USER:PASSWORD | openssl dgst -" +
                              absl::AsciiStrToLower(options.digest_algorithm) + " -binary | base64 -w0'");
}

// Returns the content of the file that `flag` names, or "" if it names none.
absl::StatusOr<std::string> ReadFileOfFlag(const FlagValues& flags, const std::string& flag) {
  if (flags.Text(flag).empty()) return std::string();
  auto text = runtime::ReadWhole(runtime::SystemCalls::Kernel(), flags.Text(flag));
  if (!text.ok()) return BadZooKeeperFlag(flag, std::string(text.status().message()));
  return text;
}

absl::Status ReadSasl(const FlagValues& flags, zookeeper::Options& options) {
  options.sasl_super_users = flags.List("zookeeper-sasl-super-users");
  options.allows_failed_sasl = flags.Switch("zookeeper-allow-failed-sasl");
  const auto mapper = zookeeper::CompilePrincipalRules({flags.Text("zookeeper-kerberos-auth-to-local"),
                                                        flags.Switch("zookeeper-kerberos-remove-host"),
                                                        flags.Switch("zookeeper-kerberos-remove-realm")});
  if (!mapper.ok()) return BadZooKeeperFlag("zookeeper-kerberos-auth-to-local", std::string(mapper.status().message()));
  const std::string path = flags.Text("zookeeper-jaas-file");
  if (path.empty()) return absl::OkStatus();
  const auto refuse = [&path](const absl::Status& why) {
    return BadZooKeeperFlag("zookeeper-jaas-file", absl::StrCat(path, ": ", why.message()));
  };
  const auto text = ReadFileOfFlag(flags, "zookeeper-jaas-file");
  if (!text.ok()) return text.status();
  const auto properties = ReadFileOfFlag(flags, "zookeeper-jaas-properties-file");
  if (!properties.ok()) return properties.status();
  const auto server = ParseJaasFile(*text, flags.Text("zookeeper-jaas-section"), ParseJavaProperties(*properties));
  if (!server.ok()) return refuse(server.status());
  options.sasl_passwords = server->passwords;
  for (const auto& [user, password] : server->passwords) {
    if (!user.contains('@')) continue;
    options.sasl_identities[user] = (*mapper)(user, DefaultKerberosRealm()).value_or(user);
  }
  if (!server->has_kerberos) return absl::OkStatus();
  const auto library = LoadGssapi();
  if (!library.ok()) return refuse(library.status());
  const auto replay_cache = MakeReplayCache();
  if (!replay_cache.ok()) return refuse(replay_cache.status());
  auto kerberos = zookeeper::OpenKerberos(*library, {server->keytab, server->principal, *mapper, *replay_cache});
  if (!kerberos.ok()) return refuse(kerberos.status());
  options.start_kerberos = *std::move(kerberos);
  return absl::OkStatus();
}

absl::Status ReadRequiredSchemes(const FlagValues& flags, Settings& settings) {
  const std::string flag = "zookeeper-enforce-auth-schemes";
  zookeeper::Options& options = settings.zookeeper.options;
  options.required_schemes = flags.List(flag);
  if (std::ranges::contains(options.required_schemes, "sasl") && !options.has_sasl())
    return BadZooKeeperFlag(flag, "sasl needs --zookeeper-jaas-file");
  if (std::ranges::contains(options.required_schemes, "x509") && !VerifiesZooKeeperCertificates(settings)) {
    return BadZooKeeperFlag(
        flag, "x509 needs --zookeeper-secure-client-port and --trusted-ca-file, without --zookeeper-client-auth=none");
  }
  const absl::Status status = zookeeper::CheckOptions({.required_schemes = options.required_schemes});
  return status.ok() ? status : BadZooKeeperFlag(flag, std::string(status.message()));
}

}  // namespace

void RemarkOnUnusedZooKeeperFlags(const FlagValues& flags, Settings& settings) {
  if (settings.zookeeper.is_enabled()) return;
  for (const Flag& flag : AllFlags()) {
    if (!flag.name.starts_with("zookeeper-") || flags.Text(flag.name) == flag.fallback) continue;
    if (flag.help.starts_with("Restore only")) continue;
    settings.remarks.push_back(
        absl::StrCat("--", std::string(flag.name),
                     " has no effect without --zookeeper-client-port or --zookeeper-secure-client-port"));
  }
}

absl::Status ReadZooKeeperFlags(const FlagValues& flags, Settings& settings) {
  zookeeper::Options& options = settings.zookeeper.options;
  absl::Status status = ReadZooKeeperAddresses(flags, settings);
  status.Update(ReadZooKeeperTls(flags, settings));
  status.Update(ReadAdminServer(flags, settings));
  status.Update(ReadSessionTimeouts(flags, options));
  status.Update(ReadZooKeeperRequestLimit(flags, settings));
  status.Update(ReadSuperDigest(flags, options));
  status.Update(ReadFourLetterWords(flags, options));
  status.Update(ReadSasl(flags, options));
  status.Update(ReadRequiredSchemes(flags, settings));
  if (!status.ok()) return status;
  if (options.sasl_passwords.contains("super") && !std::ranges::contains(options.sasl_super_users, "super")) {
    settings.remarks.emplace_back(
        "unlike in ZooKeeper, the JAAS user 'super' has no special rights; add it to --zookeeper-sasl-super-users if "
        "it needs them");
  }
  options.skips_acls = flags.Switch("zookeeper-skip-acl");
  options.allows_read_only = flags.Switch("zookeeper-read-only-mode");
  options.connections_per_address_max = flags.Number("zookeeper-max-client-connections");
  DeriveZooKeeperLimits(settings);
  return absl::OkStatus();
}

}  // namespace lockstep::server
