#include "server/common/url.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "absl/strings/str_cat.h"

namespace lockstep::server {

absl::StatusOr<Url> ParseUrl(const std::string& text) {
  Url url;
  std::string_view rest = text;
  if (rest.starts_with("unix://") || rest.starts_with("unixs://")) {
    url.is_secure = rest.starts_with("unixs://");
    const std::string path = text.substr(text.find("//") + 2);
    if (path.empty()) return absl::InvalidArgumentError(absl::StrCat("'", text, "' names no socket file"));
    url.address = "unix://" + path;
    return url;
  }
  if (rest.starts_with("https://")) {
    url.is_secure = true;
    rest.remove_prefix(8);
  } else if (rest.starts_with("http://")) {
    rest.remove_prefix(7);
  } else {
    return absl::InvalidArgumentError(absl::StrCat("'", text, "' is no http://, https://, unix:// or unixs:// URL"));
  }
  // The message leaves the URL out, because errors are logged and recorded.
  if (rest.contains('@')) return absl::InvalidArgumentError("a URL cannot have a user name or a password: remove them");
  if (rest.ends_with('/')) rest.remove_suffix(1);
  const size_t colon = rest.rfind(':');
  const std::string_view port = colon == std::string_view::npos ? "" : rest.substr(colon + 1);
  const bool is_port = !port.empty() && port.size() <= 5 &&
                       std::all_of(port.begin(), port.end(), [](char c) { return c >= '0' && c <= '9'; });
  if (!is_port || rest.contains('/')) {
    return absl::InvalidArgumentError(absl::StrCat("'", text, "' is no URL of a host and a port"));
  }
  url.address = rest;
  return url;
}

std::string FormatUrl(const Url& url) {
  const bool is_unix = url.address.starts_with("unix://");
  const std::string rest = is_unix ? url.address.substr(url.address.find(':')) : "://" + url.address;
  return absl::StrCat(is_unix ? "unix" : "http", url.is_secure ? "s" : "", rest);
}

bool IsPeerUrl(const std::string& text) {
  const absl::StatusOr<Url> url = ParseUrl(text);
  if (!url.ok() || FormatUrl(*url) != text) return false;
  if (url->address.starts_with("unix://")) return true;
  const size_t colon = url->address.rfind(':');
  const std::string port = url->address.substr(colon + 1);
  return colon != 0 && port == std::to_string(static_cast<uint16_t>(std::stoi(port)));
}

}  // namespace lockstep::server
