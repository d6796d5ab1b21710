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
#include "absl/strings/strip.h"

namespace lockstep::runtime {
namespace {

using NamePair = std::pair<const char*, const char*>;

// These settings have a flag that takes the same value.
constexpr NamePair kSameValue[] = {
    {"clientPort", "zookeeper-client-port"},
    {"secureClientPort", "zookeeper-secure-client-port"},
    {"maxClientCnxns", "zookeeper-max-client-connections"},
    {"snapCount", "snapshot-count"},
    {"DigestAuthenticationProvider.superDigest", "zookeeper-super-digest"},
    {"DigestAuthenticationProvider.digestAlg", "zookeeper-digest-algorithm"},
    {"java.security.auth.login.config", "zookeeper-jaas-file"},
    {"kerberos.removeHostFromPrincipal", "zookeeper-kerberos-remove-host"},
    {"kerberos.removeRealmFromPrincipal", "zookeeper-kerberos-remove-realm"},
    {"readonlymode.enabled", "zookeeper-read-only-mode"},
};

// The first prefix that matches a setting without a flag gives the advice for it.
constexpr NamePair kAdviceByPrefix[] = {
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

// Parses a file of Java properties. Names lose the prefix "zookeeper.", which they have as system properties.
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
      properties[std::string(absl::StripPrefix(line.substr(0, end), "zookeeper."))] =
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
    for (const auto& [name, flag] : kSameValue) {
      if (const auto value = Take(name)) Print(flag, *value);
    }
    // ZooKeeper listens on all interfaces by default.
    std::optional<std::string> address = Take("clientPortAddress");
    if (!address.has_value()) address = Take("secureClientPortAddress");
    Print("zookeeper-client-address", address.value_or("0.0.0.0"));
    if (const auto words = Take("4lw.commands.whitelist")) PrintList("zookeeper-4lw-commands-whitelist", *words);
    if (const auto bytes = Take("jute.maxbuffer")) {
      Print("zookeeper-max-request-bytes",
            bytes->starts_with("0x") ? absl::StrCat(std::strtoll(bytes->c_str(), nullptr, 16)) : *bytes);
    }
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
    for (const auto& [name, value] : std::map(settings_)) {
      if (!name.starts_with("server.") || value.find(":observer") != std::string::npos) continue;
      const size_t port = value.find(':', value.starts_with('[') ? value.find(']') : 0);
      if (port == std::string::npos) continue;
      members.push_back(
          absl::StrCat("m", name.substr(7), "=http://", value.substr(0, value.find_first_of(":;", port + 1))));
      if (value.find(';') != std::string::npos)
        settings_.try_emplace("clientPort", value.substr(value.find_last_of(":;") + 1));
      settings_.erase(name);
    }
    if (!members.empty()) Print("initial-cluster", absl::StrJoin(members, ","));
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
