#include "server/lockstepd/zoo_config.h"

#include <algorithm>
#include <cstdint>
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
#include "absl/strings/strip.h"
#include "server/zookeeper/four_letter_words.h"
#include "server/zookeeper/hashes.h"

namespace lockstep::runtime {
namespace {

constexpr char kAllInterfaces[] = "0.0.0.0";

using NamePair = std::pair<const char*, const char*>;

// These settings have a flag that takes the same value.
constexpr NamePair kSameValue[] = {
    {"clientPort", "zookeeper-client-port"},
    {"secureClientPort", "zookeeper-secure-client-port"},
    {"snapCount", "snapshot-count"},
    {"DigestAuthenticationProvider.superDigest", "zookeeper-super-digest"},
    {"kerberos.removeHostFromPrincipal", "zookeeper-kerberos-remove-host"},
    {"kerberos.removeRealmFromPrincipal", "zookeeper-kerberos-remove-realm"},
};

// ZooKeeper turns an unknown setting X into the system property "zookeeper.X", so no other property can be set here.
constexpr char kIgnored[] =
    "ZooKeeper ignores it in this file; if it is also a Java property, see Settings in the manual";

// The first prefix that matches a setting without a flag gives the advice for it.
constexpr NamePair kAdviceByPrefix[] = {
    {"zookeeper.", kIgnored},
    {"jute.", kIgnored},
    {"java.", kIgnored},
    {"readonlymode.", kIgnored},
    {"dataDir", "give it to 'lockstepd restore', and choose a new --data-dir"},
    {"dataLogDir", "give it to 'lockstepd restore' as --zookeeper-data-log-dir"},
    {"initLimit", "see --election-timeout"},
    {"syncLimit", "see --election-timeout"},
    {"autopurge.", "old files are always removed"},
    {"extendedTypesEnabled", "TTL nodes are always enabled"},
    {"authProvider.", "SASL needs --zookeeper-jaas-file, and there are no plug-ins"},
    {"requireClientAuthScheme", "ZooKeeper ignores it too; see --zookeeper-enforce-auth-schemes"},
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

// Parses a file of Java properties.
std::map<std::string, std::string> ParseProperties(const std::string& text) {
  std::map<std::string, std::string> properties;
  std::string line;
  for (const absl::string_view piece : absl::StrSplit(text, '\n')) {
    absl::StrAppend(&line, absl::StripAsciiWhitespace(piece));
    if (line.starts_with('#') || line.starts_with('!')) line.clear();
    if (line.ends_with('\\')) {
      line.pop_back();
    } else if (!line.empty()) {
      const size_t end = std::min(line.size(), line.find_first_of("=: \t"));
      absl::string_view value = absl::StripAsciiWhitespace(absl::string_view(line).substr(end));
      if (!absl::ConsumePrefix(&value, "=")) absl::ConsumePrefix(&value, ":");
      properties[line.substr(0, end)] =
          absl::StrReplaceAll(absl::StripAsciiWhitespace(value), {{"\\:", ":"}, {"\\=", "="}, {"\\\\", "\\"}});
      line.clear();
    }
  }
  return properties;
}

// Translation removes each setting that it has translated, so that the remaining ones can be named.
class Translation {
 public:
  explicit Translation(std::string_view text) : settings_(ParseProperties(std::string(text) + "\n")) {}

  std::string Run() {
    TranslateServers();
    TranslateAddress();
    for (const auto& [name, flag] : kSameValue) {
      if (const auto value = Take(name)) Print(flag, *value);
    }
    Print("zookeeper-max-client-connections", Take("maxClientCnxns").value_or("60"));
    TranslateWhitelist();
    TranslateDigestAlgorithm();
    TranslateTimeouts();
    TranslateAccess();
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
    const bool is_plain = std::ranges::all_of(value, [](char c) {
      return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
             std::string_view("+,-./:=@_").find(c) != std::string_view::npos;
    });
    absl::StrAppend(&out_, "--", flag, "=", is_plain ? value : "'" + absl::StrReplaceAll(value, {{"'", "'\\''"}}) + "'",
                    "\n");
  }
  void PrintList(const char* flag, const std::string& list) { Print(flag, absl::StrReplaceAll(list, {{" ", ""}})); }

  // A server is "HOST:PEER_PORT:ELECTION_PORT[:ROLE][;[ADDRESS:]CLIENT_PORT]".
  void TranslateServers() {
    std::vector<std::string> members;
    std::map<std::string, std::string> client_addresses;
    for (const auto& [name, value] : std::map(settings_)) {
      if (!name.starts_with("server.") || value.find(":observer") != std::string::npos) continue;
      const size_t port = value.find(':', value.starts_with('[') ? value.find(']') : 0);
      if (port == std::string::npos) continue;
      members.push_back(
          absl::StrCat("m", name.substr(7), "=http://", value.substr(0, value.find_first_of(":;", port + 1))));
      if (const size_t at = value.find(';'); at != std::string::npos)
        client_addresses[name.substr(7)] = value.substr(at + 1);
      settings_.erase(name);
    }
    if (!members.empty()) Print("initial-cluster", absl::StrJoin(members, ","));
    for (const auto& [number, address] : client_addresses) {
      const size_t colon = address.rfind(':');
      absl::StrAppend(&out_, "# On m", number, " only: ");
      Print("zookeeper-client-port", address.substr(colon + 1));
      absl::StrAppend(&out_, "# On m", number, " only: ");
      Print("zookeeper-client-address", colon == std::string::npos
                                            ? kAllInterfaces
                                            : absl::StrReplaceAll(address.substr(0, colon), {{"[", ""}, {"]", ""}}));
    }
  }

  void TranslateAddress() {
    const std::string plain = Take("clientPortAddress").value_or(kAllInterfaces);
    const std::string secure = Take("secureClientPortAddress").value_or(kAllInterfaces);
    const bool has_plain = settings_.contains("clientPort"), has_secure = settings_.contains("secureClientPort");
    if (has_plain && has_secure && plain != secure)
      out_ += "# The two client ports have different addresses, but will share this one:\n";
    if (has_plain || has_secure) Print("zookeeper-client-address", plain != kAllInterfaces ? plain : secure);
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
    int32_t tick_millis = 0;
    if (!absl::SimpleAtoi(Take("tickTime").value_or("3000"), &tick_millis)) out_ += "# tickTime is not a number.\n";
    const auto translate = [&](const char* name, const char* flag, int64_t ticks) {
      const std::string given = Take(name).value_or("-1");
      if (given != "-1" || tick_millis > 0)
        Print(flag, (given == "-1" ? absl::StrCat(ticks * tick_millis) : given) + "ms");
    };
    translate("minSessionTimeout", "zookeeper-min-session-timeout", 2);
    translate("maxSessionTimeout", "zookeeper-max-session-timeout", 20);
  }

  void TranslateAccess() {
    if (const auto skips = Take("skipACL")) Print("zookeeper-skip-acl", *skips == "yes" ? "true" : "false");
    const auto is_true = [this](const char* name) { return absl::AsciiStrToLower(Take(name).value_or("")) == "true"; };
    std::string schemes = Take("enforce.auth.schemes").value_or("");
    if (!is_true("enforce.auth.enabled")) schemes.clear();
    if (is_true("sessionRequireClientSASLAuth")) schemes = "sasl";
    if (!schemes.empty()) PrintList("zookeeper-enforce-auth-schemes", schemes);
    std::vector<std::string> users;
    for (const auto& [name, value] : std::map(settings_)) {
      if (name == "superUser" || name.starts_with("superUser.")) users.push_back(*Take(name));
    }
    if (!users.empty()) Print("zookeeper-sasl-super-users", absl::StrJoin(users, ","));
  }

  std::map<std::string, std::string> settings_;
  std::string out_;
};

}  // namespace

std::string TranslateZooConfig(std::string_view text) { return Translation(text).Run(); }

}  // namespace lockstep::runtime
