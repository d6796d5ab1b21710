#include "server/member/auth_token.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "server/member/settings.h"

namespace lockstep::server {
namespace {

absl::Status Refuse(const std::string& why) { return absl::InvalidArgumentError("--auth-token: " + why); }

}  // namespace

absl::StatusOr<std::shared_ptr<const Jwt>> ReadAuthToken(MemberEnvironment& env, const std::string& value) {
  const std::vector<std::string> parts = absl::StrSplit(value, ',');
  if (parts.front() == "simple" || value.empty()) return std::shared_ptr<const Jwt>();
  if (parts.front() != "jwt") return Refuse(absl::StrCat("expected 'simple' or 'jwt,…', not '", parts.front(), "'"));
  Jwt::Keys keys;
  for (size_t i = 1; i < parts.size(); ++i) {
    const std::pair<std::string, std::string> option = absl::StrSplit(parts[i], absl::MaxSplits('=', 1));
    const auto& [name, argument] = option;
    if (name == "sign-method") {
      keys.method = argument;
    } else if (name == "priv-key" || name == "pub-key") {
      auto text = env.ReadFile(argument);
      if (!text.ok()) return Refuse(absl::StrCat(name, ": ", std::string(text.status().message())));
      (name == "priv-key" ? keys.private_key : keys.public_key) = *std::move(text);
    } else if (name == "ttl") {
      const auto micros = ParseDuration(argument);
      if (!micros.has_value() || *micros < 1'000'000)
        return Refuse("ttl: expected a duration of at least 1s, such as 10m");
      keys.ttl_seconds = *micros / 1'000'000;
    } else {
      return Refuse(absl::StrCat("unknown option '", name, "'; use sign-method, priv-key, pub-key or ttl"));
    }
  }
  auto jwt = Jwt::Make(keys);
  if (!jwt.ok()) return Refuse(std::string(jwt.status().message()));
  return jwt;
}

}  // namespace lockstep::server
