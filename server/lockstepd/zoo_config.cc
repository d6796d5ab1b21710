#include "server/lockstepd/zoo_config.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/shell_word.h"
#include "runtime/posix/file_calls.h"
#include "server/lockstepd/java_properties.h"
#include "server/lockstepd/zookeeper_flags.h"
#include "server/zookeeper/four_letter_words.h"
#include "server/zookeeper/hashes.h"
#include "server/zookeeper/principal_rules.h"

namespace lockstep::server {
namespace {

constexpr char kAllInterfaces[] = "::";

// Returns a host without brackets. Java serves IPv4 and IPv6 on any wildcard address.
std::string ListeningHost(const std::string& given) {
  const std::string host = absl::StrReplaceAll(absl::StripAsciiWhitespace(given), {{"[", ""}, {"]", ""}});
  return host.find_first_not_of("0.:") == std::string::npos ? kAllInterfaces : host;
}

using NamePair = std::pair<const char*, const char*>;

// These settings have a flag that takes the same value.
constexpr NamePair kSameValue[] = {
    {"DigestAuthenticationProvider.superDigest", "zookeeper-super-digest"},
    {"sasl.serverconfig", "zookeeper-jaas-section"},
};

// ZooKeeper turns an unknown setting X into the system property "zookeeper.X", so no other property can be set here.
constexpr char kIgnoredProperty[] =
    "ZooKeeper ignores it in this file; if it is also a Java property, see Settings in the manual";

// The first prefix that matches a setting without a flag gives the advice for it.
constexpr NamePair kAdviceByPrefix[] = {
    {"zookeeper.", kIgnoredProperty},
    {"jute.", kIgnoredProperty},
    {"java.", kIgnoredProperty},
    {"readonlymode.", kIgnoredProperty},
    {"dataDir", "give it to 'lockstepd restore', and choose a new --data-dir"},
    {"dataLogDir", "give it to 'lockstepd restore' as --zookeeper-data-log-dir"},
    {"initLimit", "see --election-timeout"},
    {"syncLimit", "see --election-timeout"},
    {"autopurge.", "old files are always removed"},
    {"extendedTypesEnabled", "TTL nodes are always enabled"},
    {"authProvider.", "SASL needs --zookeeper-jaas-file, and there are no plug-ins"},
    {"requireClientAuthScheme", "ZooKeeper ignores it too; see --zookeeper-enforce-auth-schemes"},
    {"enforce.auth.schemes", "ZooKeeper uses it only with enforce.auth.enabled; see --zookeeper-enforce-auth-schemes"},
    {"superUser",
     "ZooKeeper takes its value as one name, and a name in --zookeeper-sasl-super-users has no comma or outer space"},
    {"sslQuorum", "use https peer URLs"},
    {"serverCnxnFactory", "TLS needs none"},
    {"ssl.quorum.", "give PEM files as --peer-cert-file, --peer-key-file and --peer-trusted-ca-file"},
    {"ssl.keyStore.", "give the certificate and the unencrypted key, as PEM files, to --cert-file and --key-file"},
    {"ssl.trustStore.", "give its certificates, as one PEM file, to --trusted-ca-file"},
    {"ssl.ciphersuites", "see --cipher-suites"},
    {"ssl.clientAuth", "it has no effect without a port for TLS; see --zookeeper-client-auth"},
    {"quorum.auth.", "members authenticate each other with TLS certificates"},
    {"admin.", "see --zookeeper-admin-urls"},
    {"metricsProvider.", "see --listen-metrics-urls"},
    {"reconfigEnabled", "use 'etcdctl member'"},
    {"dynamicConfigFile", "it has the members and their client ports, and is read if it exists here"},
    {"peerType", "the server.N lines say which members are observers"},
    {"server.", "a server needs HOST:PORT:PORT"},
};

// Translation removes each setting that it has translated, so that the remaining ones can be named.
class Translation {
 public:
  explicit Translation(std::string_view text) : settings_(ParseJavaProperties(text)) {}

  std::string Run() {
    TranslateServers();
    TranslatePort("clientPort", "zookeeper-client");
    TranslateTls(TranslatePort("secureClientPort", "zookeeper-secure-client") || has_own_secure_ports_);
    DecodeInteger("snapCount");
    TranslateNumber("snapCount", "snapshot-count", INT32_MAX);
    for (const auto& [name, flag] : kSameValue) {
      if (const auto value = Take(name)) Print(flag, *value);
    }
    settings_.try_emplace("maxClientCnxns", "60");
    TranslateNumber("maxClientCnxns", "zookeeper-max-client-connections", INT32_MAX);
    TranslateWhitelist();
    TranslateDigestAlgorithm();
    TranslateTimeouts();
    TranslateAdminServer();
    TranslateAccess();
    TranslateKerberos();
    for (const auto& setting : settings_) {
      const auto* const advice = std::ranges::find_if(
          kAdviceByPrefix, [&setting](const NamePair& entry) { return setting.first.starts_with(entry.first); });
      absl::StrAppend(&out_, "# ", setting.first, " has no flag",
                      advice == std::end(kAdviceByPrefix) ? "" : absl::StrCat(": ", advice->second), ".\n");
    }
    return out_;
  }

 private:
  std::optional<std::string> Take(const std::string& name) {
    const auto node = settings_.extract(name);
    return node.empty() ? std::nullopt : std::optional(node.mapped());
  }

  bool TakeSwitch(const char* name) { return absl::AsciiStrToLower(Take(name).value_or("")) == "true"; }

  void Print(const std::string& flag, const std::string& value) {
    absl::StrAppend(&out_, "--", flag, "=", ShellWord(value), "\n");
  }
  void PrintList(const char* flag, const std::string& list) { Print(flag, absl::StrReplaceAll(list, {{" ", ""}})); }

  // Prints a comment, and returns nothing, if `value` is not a number within the limits.
  std::optional<int64_t> ReadNumber(const std::string& name, const std::string& value, int64_t least, int64_t most) {
    int64_t number = 0;
    if (absl::SimpleAtoi(value, &number) && number >= least && number <= most) return number;
    absl::StrAppend(&out_, "# ", name, " is left out, because it is not a number from ", least, " to ", most, ".\n");
    return std::nullopt;
  }

  // Rewrites a setting in decimal. Java reads an integer system property as hexadecimal after 0x, and as octal after 0.
  void DecodeInteger(const char* name) {
    const auto setting = settings_.find(name);
    if (setting == settings_.end() || setting->second.empty()) return;
    char* end = nullptr;
    const int64_t number = std::strtoll(setting->second.c_str(), &end, 0);
    if (*end == '\0') setting->second = absl::StrCat(number);
  }

  void TranslateNumber(const char* name, const char* flag, int64_t most) {
    const std::optional<std::string> value = Take(name);
    if (!value.has_value()) return;
    if (const auto number = ReadNumber(name, *value, 0, most)) Print(flag, absl::StrCat(*number));
  }

  // A server is "HOST:PEER_PORT:ELECTION_PORT[:ROLE][;[ADDRESS:]CLIENT_PORT[;[ADDRESS:]SECURE_PORT]]".
  void TranslateServers() {
    std::vector<std::string> voters;
    int observers = 0;
    bool knows_voters = true;
    for (const auto& [name, value] : std::map(settings_)) {
      if (!name.starts_with("server.")) continue;
      const size_t colon = value.find(':', value.starts_with('[') ? value.find(']') : 0);
      if (colon == std::string::npos) continue;
      const std::string port = value.substr(colon + 1, value.find_first_of(":;", colon + 1) - colon - 1);
      if (!ReadNumber("The port of " + name, port, 1, UINT16_MAX).has_value()) continue;
      const std::string member = "m" + name.substr(name.find('.') + 1);
      std::string host = value.substr(0, colon);
      const bool is_wildcard = ListeningHost(host) == kAllInterfaces;
      if (is_wildcard) {
        host = "HOST_OF_" + member;
        absl::StrAppend(&out_, "# ", name, " names no host that its peers can reach. Take ", host,
                        " from another server's zoo.cfg.\n");
      }
      const std::string url = absl::StrCat("http://", host, ":", port);
      const size_t semicolon = value.find(';');
      if (absl::StrContains(absl::AsciiStrToLower(value.substr(0, semicolon)), ":observer")) {
        ++observers;
        absl::StrAppend(&out_, "# Once the cluster runs: etcdctl member add ", ShellWord(member),
                        " --learner --peer-urls=", ShellWord(url), "\n");
        PrintFor(member, "observer", "true");
      } else {
        voters.push_back(absl::StrCat(member, "=", url));
        knows_voters = knows_voters && !is_wildcard;
      }
      std::vector<std::string> parts = absl::StrSplit(value, ';');
      parts.resize(3);
      TranslateOwnPort(name, member, parts[1], "zookeeper-client");
      TranslateOwnPort(name, member, parts[2], "zookeeper-secure-client");
      has_own_secure_ports_ = has_own_secure_ports_ || !parts[2].empty();
      settings_.erase(name);
    }
    if (!knows_voters) out_ += "# ";
    if (!voters.empty()) Print("initial-cluster", absl::StrJoin(voters, ","));
    if (observers == 0) return;
    out_ += "# The cluster admits at most this many learners: the observers, and one to replace a voter.\n";
    Print("max-learners", absl::StrCat(observers + 1));
  }

  void PrintFor(const std::string& member, const std::string& flag, const std::string& value) {
    absl::StrAppend(&out_, "# On ", member, " only: ");
    Print(flag, value);
  }

  void TranslateOwnPort(const std::string& name, const std::string& member, const std::string& address,
                        const std::string& flag_prefix) {
    if (address.empty()) return;
    const size_t colon = address.rfind(':');
    if (!ReadNumber("The client port of " + name, address.substr(colon + 1), 0, UINT16_MAX).has_value()) return;
    PrintFor(member, flag_prefix + "-port", address.substr(colon + 1));
    PrintFor(member, flag_prefix + "-address",
             ListeningHost(colon == std::string::npos ? "" : address.substr(0, colon)));
  }

  // Returns true if the port is open. ZooKeeper opens none for the number 0.
  bool TranslatePort(const std::string& name, const std::string& flag_prefix) {
    const int64_t port = ReadNumber(name, Take(name).value_or("0"), 0, UINT16_MAX).value_or(0);
    if (port == 0) return false;
    Print(flag_prefix + "-port", absl::StrCat(port));
    Print(flag_prefix + "-address", ListeningHost(Take(name + "Address").value_or("")));
    return true;
  }

  // Returns the path of a store that is a PEM file without a password. The settings of any other remain.
  std::optional<std::string> TakePemStore(const std::string& store) {
    JavaProperties given = settings_;
    const std::string type = absl::AsciiStrToLower(given[store + ".type"]);
    const bool is_pem = type.empty() ? absl::EndsWithIgnoreCase(given[store + ".location"], ".pem") : type == "pem";
    if (!is_pem || !given[store + ".password"].empty() || !given[store + ".passwordPath"].empty()) return std::nullopt;
    Take(store + ".type");
    Take(store + ".password");
    return Take(store + ".location");
  }

  void TranslateTls(bool has_secure_port) {
    const bool is_unified = TakeSwitch("client.portUnification");
    if (is_unified) Print("zookeeper-port-unification", "true");
    if (!is_unified && !has_secure_port) return;
    std::string mode = absl::AsciiStrToLower(Take("ssl.clientAuth").value_or(""));
    if (mode != "none" && !settings_.contains("ssl.trustStore.location")) {
      out_ += "# This file names no trust store. The modes need and want take one as --trusted-ca-file.\n";
      if (mode == "want") mode = "none";
    }
    Print("zookeeper-client-auth", mode.empty() ? "need" : mode);
    if (const auto keys = TakePemStore("ssl.keyStore")) {
      Print("cert-file", *keys);
      Print("key-file", *keys);
    }
    if (const auto trusted = TakePemStore("ssl.trustStore")) Print("trusted-ca-file", *trusted);
  }

  void TranslateAdminServer() {
    if (Take("admin.enableServer") == "false") return;
    DecodeInteger("admin.serverPort");
    const auto port = ReadNumber("admin.serverPort", Take("admin.serverPort").value_or("8080"), 0, UINT16_MAX);
    if (!port.has_value()) return;
    const std::string host = ListeningHost(Take("admin.serverAddress").value_or(""));
    const std::string address = absl::StrCat(absl::StrContains(host, ':') ? "[" + host + "]" : host, ":", *port);
    const bool forces_tls = TakeSwitch("admin.forceHttps");
    std::vector<std::string> urls;
    if (!forces_tls) urls.push_back("http://" + address);
    if (TakeSwitch("admin.portUnification") || forces_tls) urls.push_back("https://" + address);
    Print("zookeeper-admin-urls", absl::StrJoin(urls, ","));
    if (const auto path = Take("admin.commandURL")) Print("zookeeper-admin-path", *path);
  }

  void TranslateWhitelist() {
    const std::string given = Take("4lw.commands.whitelist").value_or("");
    std::vector<std::string> known;
    for (const absl::string_view piece : absl::StrSplit(given, ',', absl::SkipWhitespace())) {
      const std::string word(absl::StripAsciiWhitespace(piece));
      if (word == "*" || zookeeper::IsFourLetterWord(word)) {
        known.push_back(word);
      } else {
        absl::StrAppend(&out_, "# The whitelist's '", word, "' is no four-letter word, and is left out.\n");
      }
    }
    if (!known.empty()) Print("zookeeper-4lw-commands-whitelist", absl::StrJoin(known, ","));
  }

  void TranslateDigestAlgorithm() {
    std::optional<std::string> algorithm = Take("DigestAuthenticationProvider.digestAlg");
    if (!algorithm.has_value()) return;
    if (absl::AsciiStrToUpper(*algorithm) == "SHA") algorithm = "SHA1";
    if (!zookeeper::HashOf(*algorithm, "").empty()) return Print("zookeeper-digest-algorithm", *algorithm);
    absl::StrAppend(&out_, "# The digest algorithm ", *algorithm,
                    " is not supported, so its ACLs will match no client.\n");
  }

  // By default, ZooKeeper grants session timeouts from 2 to 20 ticks.
  void TranslateTimeouts() {
    const auto tick_millis = ReadNumber("tickTime", Take("tickTime").value_or("3000"), 1, INT32_MAX);
    const auto read = [&](const char* name, int64_t ticks) {
      std::string given = Take(name).value_or("-1");
      if (given == "-1") given = absl::StrCat(ticks * tick_millis.value_or(0));
      return ReadNumber(name, given, 1, kSessionTimeoutMillisMax);
    };
    const auto least = read("minSessionTimeout", 2), most = read("maxSessionTimeout", 20);
    const zookeeper::Options defaults;
    if (least.value_or(defaults.session_timeout_millis_min) > most.value_or(defaults.session_timeout_millis_max)) {
      out_ += "# minSessionTimeout and maxSessionTimeout are left out, because the first exceeds the second.\n";
      return;
    }
    if (least.has_value()) Print("zookeeper-min-session-timeout", absl::StrCat(*least, "ms"));
    if (most.has_value()) Print("zookeeper-max-session-timeout", absl::StrCat(*most, "ms"));
  }

  void TranslateKerberos() {
    if (Take("kerberos.removeHostFromPrincipal") == "true") Print("zookeeper-kerberos-remove-host", "true");
    if (Take("kerberos.removeRealmFromPrincipal") == "true") Print("zookeeper-kerberos-remove-realm", "true");
    const std::optional<std::string> rules = Take("security.auth_to_local");
    if (!rules.has_value()) return;
    const std::string line = absl::StrReplaceAll(*rules, {{"\n", " "}});
    const absl::Status status = zookeeper::CompilePrincipalRules({line}).status();
    if (status.ok()) return Print("zookeeper-kerberos-auth-to-local", line);
    absl::StrAppend(&out_, "# security.auth_to_local is left out: ", status.message(), ".\n");
  }

  void TranslateAccess() {
    if (const auto skips = Take("skipACL")) Print("zookeeper-skip-acl", *skips == "yes" ? "true" : "false");
    std::string schemes = TakeSwitch("enforce.auth.enabled") ? Take("enforce.auth.schemes").value_or("") : "";
    if (TakeSwitch("sessionRequireClientSASLAuth")) schemes = "sasl";
    if (!schemes.empty()) PrintList("zookeeper-enforce-auth-schemes", schemes);
    if (TakeSwitch("allowSaslFailedClients")) Print("zookeeper-allow-failed-sasl", "true");
    std::vector<std::string> users;
    for (const auto& [name, value] : std::map(settings_)) {
      if (value.find(',') != std::string::npos || absl::StripAsciiWhitespace(value) != value) continue;
      if (name == "superUser" || name.starts_with("superUser.")) users.push_back(*Take(name));
    }
    if (!users.empty()) Print("zookeeper-sasl-super-users", absl::StrJoin(users, ","));
  }

  JavaProperties settings_;
  bool has_own_secure_ports_ = false;
  std::string out_;
};

}  // namespace

std::string TranslateZooConfig(std::string_view text) { return Translation(text).Run(); }

absl::StatusOr<std::string> ReadZooConfig(const std::string& path, const LogLines& log) {
  auto text = runtime::ReadWhole(runtime::SystemCalls::Kernel(), path);
  const std::string dynamic = text.ok() ? ParseJavaProperties(*text)["dynamicConfigFile"] : "";
  if (dynamic.empty()) return text;
  const auto servers = runtime::ReadWhole(runtime::SystemCalls::Kernel(), dynamic);
  if (servers.ok()) return absl::StrCat(*text, "\n", *servers);
  log.Warn("the flags lack the members and their client ports: append the dynamicConfigFile to a copy of zoo.cfg",
           {{"why", std::string(servers.status().message())}});
  return text;
}

bool HasSeparateLogDirectory(std::string_view text) {
  JavaProperties settings = ParseJavaProperties(text);
  return settings.contains("dataLogDir") && settings["dataLogDir"] != settings["dataDir"];
}

}  // namespace lockstep::server
