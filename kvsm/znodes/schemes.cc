#include "kvsm/znodes/schemes.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

#include "absl/strings/ascii.h"

namespace lockstep::znodes {
namespace {

constexpr size_t kNotFound = std::string_view::npos;

struct IpNetwork {
  std::array<uint8_t, 16> bytes{};
  uint32_t size = 0;         // An address has 4 bytes in IPv4 and 16 in IPv6.
  uint32_t prefix_bits = 0;  // Only this many leading bits matter.
};

std::optional<uint32_t> ParseDigits(std::string_view text, int base, uint32_t max) {
  uint32_t value = 0;
  const char* const end = text.data() + text.size();
  const std::from_chars_result result = std::from_chars(text.data(), end, value, base);
  if (result.ec != std::errc() || result.ptr != end || value > max) return std::nullopt;
  return value;
}

// ZooKeeper reads these numbers as Java does, so a sign and leading zeros are allowed.
std::optional<uint32_t> ParseDecimal(std::string_view text, uint32_t max) {
  if (text.starts_with('-')) return ParseDigits(text.substr(1), 10, 0);
  return ParseDigits(text.substr(text.starts_with('+') ? 1 : 0), 10, max);
}

// Appends the parts of `text` to the address: bytes if `separator` is a dot, and groups of two bytes if it is a colon.
bool AppendAddressParts(std::string_view text, char separator, IpNetwork& address) {
  while (address.size < address.bytes.size()) {
    const size_t end = text.find(separator);
    const std::string_view part = text.substr(0, end);
    const std::optional<uint32_t> value = separator == '.' ? ParseDecimal(part, 0xff) : ParseDigits(part, 16, 0xffff);
    if (!value.has_value()) return false;
    if (separator == ':') {
      if (part.size() > 4) return false;
      address.bytes[address.size++] = static_cast<uint8_t>(*value >> 8);
    }
    address.bytes[address.size++] = static_cast<uint8_t>(*value);
    if (end == kNotFound) return true;
    text.remove_prefix(end + 1);
  }
  return false;
}

std::optional<IpNetwork> ParseIpAddress(std::string_view text) {
  IpNetwork address;
  if (text.find(':') == kNotFound) {
    if (!AppendAddressParts(text, '.', address) || address.size != 4) return std::nullopt;
  } else if (const size_t gap = text.find("::"); gap == kNotFound) {
    if (!AppendAddressParts(text, ':', address) || address.size != 16) return std::nullopt;
  } else {
    IpNetwork tail;
    if (gap > 0 && !AppendAddressParts(text.substr(0, gap), ':', address)) return std::nullopt;
    if (gap + 2 < text.size() && !AppendAddressParts(text.substr(gap + 2), ':', tail)) return std::nullopt;
    if (address.size + tail.size >= 16) return std::nullopt;
    std::copy_n(tail.bytes.begin(), tail.size, address.bytes.end() - tail.size);
    address.size = 16;
  }
  address.prefix_bits = 8 * address.size;
  return address;
}

std::optional<IpNetwork> ParseIpNetwork(std::string_view text) {
  const size_t slash = text.find('/');
  std::optional<IpNetwork> network = ParseIpAddress(text.substr(0, slash));
  if (!network.has_value() || slash == kNotFound) return network;
  const std::optional<uint32_t> bits = ParseDecimal(text.substr(slash + 1), network->prefix_bits);
  if (!bits.has_value()) return std::nullopt;
  network->prefix_bits = *bits;
  return network;
}

bool NetworkContains(const IpNetwork& network, const IpNetwork& address) {
  if (network.size != address.size) return false;
  for (uint32_t bit = 0; bit < network.prefix_bits; bit += 8) {
    const uint32_t ignored = 8 - std::min<uint32_t>(8, network.prefix_bits - bit);
    if ((network.bytes[bit / 8] ^ address.bytes[bit / 8]) >> ignored != 0) return false;
  }
  return true;
}

// A digest is "user:hash". ZooKeeper allows an empty user, and ignores colons at the end.
bool IsValidDigest(std::string_view id) {
  while (id.ends_with(':')) id.remove_suffix(1);
  return std::ranges::count(id, ':') == 1;
}

// Removes the value of an attribute from the front of `text`, up to a separator. Returns false if it is malformed.
bool TakeAttributeValue(std::string_view& text) {
  bool is_quoted = false;
  for (; !text.empty(); text.remove_prefix(1)) {
    const char c = text.front();
    if (c == '\\') {
      if (text.size() == 1) return false;
      text.remove_prefix(1);
    } else if (c == '"') {
      is_quoted = !is_quoted;
    } else if (!is_quoted && (c == ',' || c == ';' || c == '+')) {
      break;
    }
  }
  return !is_quoted;
}

// A distinguished name is a list of attributes "type=value", which may be empty.
bool IsValidDistinguishedName(std::string_view text) {
  if (text.empty()) return true;
  while (true) {
    const size_t equals = text.find('=');
    if (equals == kNotFound) return false;
    std::string_view type = text.substr(0, equals);
    while (type.starts_with(' ')) type.remove_prefix(1);
    while (type.ends_with(' ')) type.remove_suffix(1);
    const auto is_allowed = [](char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.'; };
    if (type.empty() || !std::ranges::all_of(type, is_allowed)) return false;
    text.remove_prefix(equals + 1);
    if (!TakeAttributeValue(text)) return false;
    if (text.empty()) return true;
    text.remove_prefix(1);
  }
}

// A name with a realm must have the form of a Kerberos principal, "user@REALM" or "service/host@REALM".
bool IsValidSaslName(std::string_view name) {
  const size_t at = name.find('@');
  return at == kNotFound || (name.find_first_of("/@", at + 1) == kNotFound && std::ranges::count(name, '/') <= 1);
}

}  // namespace

bool IsValidId(const Id& id) {
  if (id.scheme == "digest") return IsValidDigest(id.id);
  if (id.scheme == "ip") return ParseIpNetwork(id.id).has_value();
  if (id.scheme == "x509") return IsValidDistinguishedName(id.id);
  if (id.scheme == "sasl") return IsValidSaslName(id.id);
  return id == kAnyone;
}

bool Matches(const Id& id, const Id& identity) {
  if (id.scheme != identity.scheme) return false;
  if (id.scheme != "ip") return id.id == identity.id;
  const std::optional<IpNetwork> network = ParseIpNetwork(id.id);
  const std::optional<IpNetwork> address = ParseIpAddress(identity.id);
  return network.has_value() && address.has_value() && NetworkContains(*network, *address);
}

}  // namespace lockstep::znodes
