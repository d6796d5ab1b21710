#include "server/lockstepd/zoo_config.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "runtime/shell_word.h"
#include "server/lockstepd/java_properties.h"
#include "server/lockstepd/zookeeper_flags.h"
#include "server/zookeeper/four_letter_words.h"
#include "server/zookeeper/hashes.h"
#include "server/zookeeper/principal_rules.h"

namespace lockstep::runtime {
namespace {

constexpr char kAllInterfaces[] = "0.0.0.0";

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
    {"ssl.quorum.", "give PEM files as --peer-cert-file, --peer-key-file and --peer-trusted-ca-file"},
    {"ssl.", "give PEM files as --cert-file, --key-file and --trusted-ca-file"},
    {"quorum.auth.", "members authenticate each other with TLS certificates"},
    {"admin.", "health checks and metrics are on --listen-client-urls"},
    {"metricsProvider.", "see --listen-metrics-urls"},
    {"reconfigEnabled", "use 'etcdctl member'"},
    {"dynamicConfigFile", "append that file to a copy of this one to get --initial-cluster"},
    {"peerType", "add an observer with 'etcdctl member add --learner'"},
    {"server.", "add an observer with 'etcdctl member add --learner'; a voter needs HOST:PORT:PORT"},
};

// Translation removes each setting that it has translated, so that the remaining ones can be named.
class Translation {
 public:
  explicit Translation(std::string_view text) : settings_(ParseJavaProperties(text)) {}

  std::string Run() {
    TranslateServers();
    TranslateAddress();
    TranslateNumber("clientPort", "zookeeper-client-port", UINT16_MAX);
    TranslateNumber("secureClientPort", "zookeeper-secure-client-port", UINT16_MAX);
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

  void Print(const char* flag, const std::string& value) {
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

  // A server is "HOST:PEER_PORT:ELECTION_PORT[:ROLE][;[ADDRESS:]CLIENT_PORT]".
  void TranslateServers() {
    std::vector<std::string> members;
    std::map<std::string, std::string> client_addresses;
    for (const auto& [name, value] : std::map(settings_)) {
      if (!name.starts_with("server.") || value.find(":observer") != std::string::npos) continue;
      const size_t port = value.find(':', value.starts_with('[') ? value.find(']') : 0);
      if (port == std::string::npos) continue;
      const std::string peer = value.substr(0, value.find_first_of(":;", port + 1));
      if (!ReadNumber("The port of " + name, peer.substr(port + 1), 1, UINT16_MAX).has_value()) continue;
      members.push_back(absl::StrCat("m", name.substr(7), "=http://", peer));
      if (const size_t at = value.find(';'); at != std::string::npos)
        client_addresses[name.substr(7)] = value.substr(at + 1);
      settings_.erase(name);
    }
    if (!members.empty()) Print("initial-cluster", absl::StrJoin(members, ","));
    for (const auto& [number, address] : client_addresses) {
      const size_t colon = address.rfind(':');
      if (!ReadNumber("The client port of server." + number, address.substr(colon + 1), 0, UINT16_MAX).has_value())
        continue;
      absl::StrAppend(&out_, "# On m", number, " only: ");
      Print("zookeeper-client-port", address.substr(colon + 1));
      absl::StrAppend(&out_, "# On m", number, " only: ");
      Print("zookeeper-client-address", colon == std::string::npos
                                            ? kAllInterfaces
                                            : absl::StrReplaceAll(address.substr(0, colon), {{"[", ""}, {"]", ""}}));
    }
  }

  void TranslateAddress() {
    const bool has_plain = settings_.contains("clientPort"), has_secure = settings_.contains("secureClientPort");
    if (!has_plain && !has_secure) return;
    const std::string plain = Take("clientPortAddress").value_or(kAllInterfaces);
    const std::string secure = Take("secureClientPortAddress").value_or(kAllInterfaces);
    if (has_plain && has_secure && plain != secure)
      out_ += "# The two client ports have different addresses, but will share this one:\n";
    Print("zookeeper-client-address", plain != kAllInterfaces ? plain : secure);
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
    const auto is_true = [this](const char* name) { return absl::AsciiStrToLower(Take(name).value_or("")) == "true"; };
    std::string schemes = is_true("enforce.auth.enabled") ? Take("enforce.auth.schemes").value_or("") : "";
    if (is_true("sessionRequireClientSASLAuth")) schemes = "sasl";
    if (!schemes.empty()) PrintList("zookeeper-enforce-auth-schemes", schemes);
    if (is_true("allowSaslFailedClients")) Print("zookeeper-allow-failed-sasl", "true");
    std::vector<std::string> users;
    for (const auto& [name, value] : std::map(settings_)) {
      if (value.find(',') != std::string::npos || absl::StripAsciiWhitespace(value) != value) continue;
      if (name == "superUser" || name.starts_with("superUser.")) users.push_back(*Take(name));
    }
    if (!users.empty()) Print("zookeeper-sasl-super-users", absl::StrJoin(users, ","));
  }

  JavaProperties settings_;
  std::string out_;
};

}  // namespace

std::string TranslateZooConfig(std::string_view text) { return Translation(text).Run(); }

bool HasSeparateLogDirectory(std::string_view text) {
  JavaProperties settings = ParseJavaProperties(text);
  return settings.contains("dataLogDir") && settings["dataLogDir"] != settings["dataDir"];
}

}  // namespace lockstep::runtime
