#include "runtime/web_access.h"

#include <algorithm>

#include "absl/strings/ascii.h"

namespace lockstep::runtime {
namespace {

// Returns `host` in lower case, without its port, a final dot, or the brackets of an IPv6 address.
std::string NameOf(std::string_view host) {
  if (host.starts_with('[')) {
    host = host.substr(1, host.find(']') - 1);
  } else if (host.find(':') == host.rfind(':')) {
    host = host.substr(0, host.find(':'));
  }
  if (host.ends_with('.')) host.remove_suffix(1);
  return absl::AsciiStrToLower(std::string(host));
}

// No name in the DNS consists of these characters, because none has a colon or a numeric top-level domain.
bool IsIpAddress(std::string_view name) {
  return !name.empty() &&
         name.find_first_not_of(name.contains(':') ? "0123456789abcdef:." : "0123456789.") == name.npos;
}

bool IsLoopbackAddress(std::string_view name) {
  return IsIpAddress(name) && (name.starts_with("127.") || name.starts_with("::ffff:127.") || name == "::1");
}

}  // namespace

PortKind PortKindOf(std::string_view address, bool is_encrypted) {
  if (is_encrypted) return PortKind::kEncrypted;
  if (address.starts_with("unix://")) return PortKind::kSocketFile;
  return IsLoopbackAddress(NameOf(address)) ? PortKind::kLoopback : PortKind::kNetwork;
}

bool WebAccess::AllowsOrigin(std::string_view origin) const {
  return origin.empty() || std::ranges::contains(origins, origin) || std::ranges::contains(origins, "*");
}

bool WebAccess::AllowsHost(std::string_view host, PortKind port) const {
  const bool is_checked = port == PortKind::kLoopback || (port == PortKind::kNetwork && !hosts.empty());
  if (!is_checked || host.empty() || std::ranges::contains(hosts, "*")) return true;
  const std::string name = NameOf(host);
  if (name == "localhost" || (port == PortKind::kLoopback ? IsLoopbackAddress(name) : IsIpAddress(name))) return true;
  return std::ranges::contains(own_addresses, name, NameOf) || std::ranges::contains(hosts, name, NameOf);
}

}  // namespace lockstep::runtime
