#include "kvsm/znodes/model/rules.h"

#include <algorithm>
#include <bitset>

#include "kvsm/znodes/jute.h"

namespace lockstep::znodes::model {
namespace {

using Texts = std::vector<std::string>;

Texts Split(std::string_view text, std::string_view separator) {
  Texts parts;
  for (size_t at = text.find(separator); at != std::string_view::npos; at = text.find(separator)) {
    parts.emplace_back(text.substr(0, at));
    text.remove_prefix(at + separator.size());
  }
  parts.emplace_back(text);
  return parts;
}

bool ConsistsOf(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
}

// Returns true if `name` may be a component of a path. UTF-8 preserves the order of code points, so each range of
// allowed characters is checked as a range of byte strings.
bool IsLegalName(std::string_view name) {
  constexpr std::string_view kRanges[][2] = {{" ", "~"},
                                             {"\xc2\xa0", "\xdf\xbf"},           // U+00A0 to U+07FF
                                             {"\xe0\xa0\x80", "\xed\x9f\xbf"},   // U+0800 to U+D7FF
                                             {"\xef\xa4\x80", "\xef\xbf\xaf"}};  // U+F900 to U+FFEF
  if (name.empty() || name == "." || name == "..") return false;
  while (!name.empty()) {
    size_t size = 1;
    while (size < name.size() && static_cast<unsigned char>(name[size]) >> 6 == 2) ++size;
    const std::string_view character = name.substr(0, size);
    const auto contains = [&](const auto& range) {
      return size == range[0].size() && range[0] <= character && character <= range[1];
    };
    if (!std::ranges::any_of(kRanges, contains)) return false;
    name.remove_prefix(size);
  }
  return true;
}

// Parses a decimal number, which may have a sign and leading zeros. Returns nullopt unless it is between 0 and `max`.
std::optional<size_t> SmallNumber(std::string text, size_t max) {
  if (text.starts_with('-')) max = 0;
  if (text.starts_with('-') || text.starts_with('+')) text.erase(0, 1);
  if (!ConsistsOf(text, "0123456789")) return std::nullopt;
  size_t number = 0;
  for (const char digit : text) number = std::min(max + 1, number * 10 + (digit - '0'));
  if (number > max) return std::nullopt;
  return number;
}

std::optional<std::string> GroupBits(const std::string& groups) {
  std::string bits;
  if (groups.empty()) return bits;
  for (const std::string& group : Split(groups, ":")) {
    if (group.size() > 4 || !ConsistsOf(group, "0123456789abcdefABCDEF")) return std::nullopt;
    bits += std::bitset<16>(std::stoul(group, nullptr, 16)).to_string();
  }
  return bits;
}

// Returns the bits of an IP address as a string of '0' and '1': 32 characters for IPv4, and 128 for IPv6.
std::optional<std::string> AddressBits(std::string_view address) {
  if (Split(address, ":").size() == 1) {
    std::string bits;
    for (const std::string& part : Split(address, ".")) {
      const std::optional<size_t> byte = SmallNumber(part, 255);
      if (!byte) return std::nullopt;
      bits += std::bitset<8>(*byte).to_string();
    }
    return bits.size() == 32 ? std::optional(bits) : std::nullopt;
  }
  const Texts halves = Split(address, "::");
  const std::optional<std::string> front = GroupBits(halves.front());
  const std::optional<std::string> back = GroupBits(halves.back());
  if (!front || !back || halves.size() > 2) return std::nullopt;
  if (halves.size() == 1) return front->size() == 128 ? front : std::nullopt;
  if (front->size() + back->size() >= 128) return std::nullopt;
  return *front + std::string(128 - front->size() - back->size(), '0') + *back;
}

// Returns the bits of an IP network such as 10.0.0.0/8, with '?' for each bit after the prefix.
std::optional<std::string> NetworkBits(std::string_view network) {
  const Texts parts = Split(network, "/");
  const std::optional<std::string> bits = AddressBits(parts[0]);
  if (!bits || parts.size() > 2) return std::nullopt;
  const std::optional<size_t> prefix = parts.size() == 1 ? bits->size() : SmallNumber(parts[1], bits->size());
  if (!prefix) return std::nullopt;
  return bits->substr(0, *prefix) + std::string(bits->size() - *prefix, '?');
}

bool IsDistinguishedName(std::string_view name) {
  // Build a simplified copy of `name`, in which escaped and quoted characters are '_' and all separators are ','.
  std::string plain;
  bool is_escaped = false;
  bool is_quoted = false;
  for (const char c : name) {
    const bool is_separator = c == ',' || c == ';' || c == '+';
    plain += is_escaped || is_quoted ? '_' : is_separator ? ',' : c;
    if (c == '"' && !is_escaped) is_quoted = !is_quoted;
    is_escaped = c == '\\' && !is_escaped;
  }
  const auto is_attribute = [](const std::string& attribute) {
    const Texts sides = Split(attribute, "=");
    Texts words = Split(sides[0], " ");
    std::erase(words, "");
    return sides.size() > 1 && words.size() == 1 &&
           ConsistsOf(words[0], "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.");
  };
  return name.empty() || (!is_escaped && !is_quoted && std::ranges::all_of(Split(plain, ","), is_attribute));
}

bool IsLegalId(const Id& id) {
  if (id.scheme == "world") return id.id == "anyone";
  if (id.scheme == "ip") return NetworkBits(id.id).has_value();
  if (id.scheme == "x509") return IsDistinguishedName(id.id);
  if (id.scheme == "sasl") {
    const Texts halves = Split(id.id, "@");
    return halves.size() < 2 ||
           (halves.size() == 2 && Split(halves[0], "/").size() <= 2 && Split(halves[1], "/").size() <= 1);
  }
  Texts parts = Split(id.id, ":");
  while (!parts.empty() && parts.back().empty()) parts.pop_back();
  return id.scheme == "digest" && parts.size() == 2;
}

bool Names(const Grant& grant, const Id& identity) {
  if (grant.scheme != identity.scheme) return false;
  if (grant.scheme != "ip") return grant.id == identity.id;
  const std::optional<std::string> network = NetworkBits(grant.id);
  const std::optional<std::string> address = AddressBits(identity.id);
  return network && address &&
         std::ranges::equal(*network, *address, [](char a, char b) { return a == '?' || a == b; });
}

}  // namespace

bool IsLegalPath(std::string_view path) {
  return path == "/" || (path.starts_with('/') && std::ranges::all_of(Split(path.substr(1), "/"), IsLegalName));
}

bool Allows(const std::vector<Grant>& acl, int32_t permissions, Identities identities) {
  if (acl.empty() || std::ranges::any_of(identities, [](const Id& id) { return id.scheme == "super"; })) return true;
  return std::ranges::any_of(acl, [&](const Grant& grant) {
    if ((grant.permissions & permissions) == 0) return false;
    if (grant.scheme == "world" && grant.id == "anyone") return true;
    return std::ranges::any_of(identities, [&](const Id& identity) { return Names(grant, identity); });
  });
}

std::optional<std::vector<Grant>> StoredAcl(const std::vector<Acl>& requested, Identities identities) {
  std::vector<Grant> stored;
  for (auto entry = requested.begin(); entry != requested.end(); ++entry) {
    if (std::find(requested.begin(), entry, *entry) != entry) continue;
    std::vector<Id> ids;
    if (entry->id.scheme == "sasl" && !std::ranges::contains(identities, kSaslAllowed)) return std::nullopt;
    if (IsLegalId(entry->id)) ids.push_back(entry->id);
    for (const Id& identity : identities) {
      if (entry->id.scheme == "auth" &&
          (identity.scheme == "digest" || identity.scheme == "x509" || identity.scheme == "sasl")) {
        ids.push_back(identity);
      }
    }
    if (ids.empty()) return std::nullopt;
    for (const Id& id : ids) stored.push_back({entry->permissions, std::string(id.scheme), std::string(id.id)});
  }
  if (stored.empty() || EncodeAcl(stored).size() > 64 * 1024) return std::nullopt;
  return stored;
}

std::string EncodeAcl(const std::vector<Grant>& acl) {
  std::string encoded;
  JuteWriter out(encoded);
  out.Int(static_cast<int32_t>(acl.size()));
  for (const Grant& grant : acl) out.Int(grant.permissions).String(grant.scheme).String(grant.id);
  return encoded;
}

}  // namespace lockstep::znodes::model
