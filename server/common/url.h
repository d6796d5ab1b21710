// This file parses the URLs at which members listen.
#ifndef LOCKSTEP_SERVER_COMMON_URL_H_
#define LOCKSTEP_SERVER_COMMON_URL_H_

#include <compare>
#include <string>

#include "absl/status/statusor.h"

namespace lockstep::server {

// A Url is http://HOST:PORT or unix://PATH, or with TLS https://HOST:PORT or unixs://PATH.
struct Url {
  bool is_secure = false;
  std::string address;  // This is "host:port" or "unix://path".

  friend auto operator<=>(const Url&, const Url&) = default;
};

// Errors: InvalidArgument.
absl::StatusOr<Url> ParseUrl(const std::string& text);
// Returns the text from which ParseUrl makes `url`.
std::string FormatUrl(const Url& url);

// Returns true if `text` is the only spelling of a URL that other members can connect to.
bool IsPeerUrl(const std::string& text);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_URL_H_
