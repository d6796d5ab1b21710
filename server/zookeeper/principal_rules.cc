#include "server/zookeeper/principal_rules.h"

#include <optional>
#include <regex>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace lockstep::zookeeper {
namespace {

// std::regex recurses for each byte of its input, so these limits bound the stack.
constexpr size_t kPrincipalBytesMax = 512;
constexpr size_t kRuleBytesMax = 2048;

struct Principal {
  std::string name;
  std::string host;  // The host is empty for a principal of one component.
  std::string realm;
};

struct PrincipalRule {
  std::optional<std::string> Apply(const Principal& client, const std::string& own_realm) const {
    if (components == 0) return client.realm == own_realm ? std::optional(client.name) : std::nullopt;
    if (components != (client.host.empty() ? 1 : 2)) return std::nullopt;
    std::string name = absl::StrReplaceAll(format, {{"$0", client.realm}, {"$1", client.name}, {"$2", client.host}});
    if (!std::regex_match(name, filter)) return std::nullopt;
    return std::regex_replace(
        name, from, to, is_global ? std::regex_constants::format_default : std::regex_constants::format_first_only);
  }

  int components = 0;  // This is 0 for DEFAULT.
  std::string format;
  std::regex filter;
  std::regex from;
  std::string to;
  bool is_global = false;
};

// Compiles a regular expression of Java. Returns nothing if it is invalid, or would have another meaning in std::regex.
std::optional<std::regex> CompileJavaPattern(std::string_view java) {
  std::string pattern;
  for (bool is_quoted = false; !java.empty(); java.remove_prefix(1)) {
    if (java.starts_with(is_quoted ? "\\E" : "\\Q")) {
      is_quoted = !is_quoted;
      java.remove_prefix(1);
      continue;
    }
    if (is_quoted) {
      if (absl::ascii_ispunct(static_cast<unsigned char>(java[0]))) pattern += '\\';
    } else if (java[0] == '\\' && java.size() > 1) {
      pattern += '\\';
      java.remove_prefix(1);
    }
    pattern += java[0];
  }
  // Only Java has these escapes, possessive quantifiers, and unions and intersections of classes.
  const std::regex java_only(R"(^(\\.|[^\\])*(\\(?![bBdDsSwW])[A-Za-z0]|[*+?}]\+|\[[^\]]*(\[|&&)))");
  if (std::regex_search(pattern, java_only)) return std::nullopt;
  try {
    return std::regex(pattern);
  } catch (const std::regex_error&) {
    return std::nullopt;
  }
}

// Removes the first rule from `text`. Returns nothing if it is malformed.
std::optional<PrincipalRule> TakePrincipalRule(std::string& text) {
  const std::regex syntax(R"(^(?:DEFAULT|RULE:\[([1-9]):((?:[^$\]]|\$\d(?!\d))*)\])"
                          R"((?:\(([^)]*)\))?(?:s/([^/]*)/((?:[^/\\$]|\$\d)*)/(g)?)?)\s*)");
  const std::string start = text.substr(0, kRuleBytesMax);
  std::smatch parts;
  if (!std::regex_search(start, parts, syntax)) return std::nullopt;
  text.erase(0, parts.str(0).size());
  if (!parts[1].matched) return PrincipalRule();
  const auto filter = CompileJavaPattern(parts[3].matched ? parts.str(3) : ".*");
  const auto from = CompileJavaPattern(parts.str(4));
  const std::string format = parts.str(2);
  const bool lacks_component = std::regex_search(format, std::regex("\\$[^0-" + parts.str(1) + "]"));
  if (!filter.has_value() || !from.has_value() || lacks_component) return std::nullopt;
  return PrincipalRule{parts.str(1)[0] - '0', format, *filter, *from, parts.str(5), parts[6].matched};
}

}  // namespace

absl::StatusOr<PrincipalMapper> CompilePrincipalRules(const PrincipalRules& rules) {
  std::vector<PrincipalRule> compiled;
  for (std::string rest(absl::StripAsciiWhitespace(rules.text)); !rest.empty();) {
    const std::string start = rest.substr(0, 60);
    const std::optional<PrincipalRule> rule = TakePrincipalRule(rest);
    if (!rule.has_value()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "cannot read the rule at '", start,
          "'; write DEFAULT or RULE:[N:FORMAT](FILTER)s/FROM/TO/, with patterns that both Java and ECMAScript have"));
    }
    compiled.push_back(*rule);
  }
  return [rules, compiled, syntax = std::regex("([^/@]+)(/([^/@]+))?@([^/@]+)")](
             const std::string& principal, const std::string& own_realm) -> absl::StatusOr<std::string> {
    std::smatch parts;
    if (principal.size() > kPrincipalBytesMax || !std::regex_match(principal, parts, syntax)) {
      return absl::UnauthenticatedError(
          absl::StrCat("the client's Kerberos principal must be user@REALM or service/host@REALM, within ",
                       kPrincipalBytesMax, " bytes"));
    }
    const Principal client{parts.str(1), parts.str(3), parts.str(4)};
    for (const PrincipalRule& rule : compiled) {
      const std::optional<std::string> name = rule.Apply(client, own_realm);
      if (!name.has_value()) continue;
      if (name->empty() || name->find_first_of("/@") != std::string::npos) break;
      return *name + (rules.removes_host ? "" : parts.str(2)) + (rules.removes_realm ? "" : "@" + client.realm);
    }
    return principal;
  };
}

}  // namespace lockstep::zookeeper
