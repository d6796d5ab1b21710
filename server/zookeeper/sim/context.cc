#include "server/zookeeper/sim/context.h"

#include <array>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "server/zookeeper/hashes.h"
#include "server/zookeeper/sim/kerberos.h"
#include "sim/settings.h"

namespace lockstep::sim::zk {
namespace {

std::string DigestWith(const std::string& algorithm, std::string_view login) {
  return std::string(login.substr(0, login.find(':') + 1)) + absl::Base64Escape(zookeeper::HashOf(algorithm, login));
}

}  // namespace

zookeeper::Options DrawOptions(Choices& choices, const Scenario& scenario) {
  const auto election_millis = static_cast<int32_t>(scenario.election_timeout_micros / 1000);
  zookeeper::Options options;
  options.lease_millis = election_millis * static_cast<int32_t>(choices.Between(2, 3));
  options.cut_off_millis = election_millis * 4;
  options.session_timeout_millis_min = options.lease_millis * static_cast<int32_t>(choices.Between(1, 4)) / 2;
  // Only the sessions of the longer limit stay connected beyond the cut-off time.
  options.session_timeout_millis_max = (choices.Below(6) == 5 ? 14 : 4) * options.lease_millis;
  if (scenario.steady_load) {
    // These are the defaults, except that sessions are no longer than the speeds demand.
    options.lease_millis = zookeeper::Options().lease_millis;
    options.session_timeout_millis_min = zookeeper::Options().session_timeout_millis_min;
    options.session_timeout_millis_max = static_cast<int32_t>(6000 + 8 * scenario.round_micros() / 1000);
  }
  options.request_bytes_max = 32 << 10;
  options.response_bytes_max = 64 << 10;
  options.buffer_bytes_max = 1 << 20;
  if (choices.Below(3) == 2) options.requests_in_flight_max = 1 + choices.Below(8);
  if (choices.Below(4) != 3) options.four_letter_words = {"*"};
  options.digest_algorithm = std::array{"SHA1", "SHA-256", "SHA3-256", "SHA-512"}[choices.Below(4)];
  options.super_digest = DigestWith(options.digest_algorithm, kSuper.credential);
  const uint64_t mechanisms = choices.Below(4);
  if (mechanisms <= 1) options.sasl_passwords.emplace(kSaslUser, kSaslPassword);
  if (mechanisms == 1 || mechanisms == 2) EnableKerberos(options);
  options.sasl_super_users = {"admin"};
  options.allows_failed_sasl = choices.Below(4) == 3;
  if (choices.Below(4) == 3) options.required_schemes = {"digest", "sasl"};
  options.skips_acls = choices.Below(12) == 11;
  options.allows_read_only = choices.Below(8) != 7;
  return options;
}

void DrawSettings(const World& world, zookeeper::Options& options) {
  using Of = zookeeper::Options;
  Settings<Of> draws(world, "zookeeper::Options", options);
  draws.Declare("session_timeout_millis_min", &Of::session_timeout_millis_min);
  draws.Declare("session_timeout_millis_max", &Of::session_timeout_millis_max);
  draws.Declare("lease_millis", &Of::lease_millis);
  draws.Declare("cut_off_millis", &Of::cut_off_millis);
  draws.Declare("request_bytes_max", &Of::request_bytes_max);
  draws.Declare("requests_in_flight_max", &Of::requests_in_flight_max);
  draws.Declare("buffer_bytes_max", &Of::buffer_bytes_max);
  draws.Declare("skips_acls", &Of::skips_acls);
  draws.Declare("allows_read_only", &Of::allows_read_only);
  draws.Declare("allows_failed_sasl", &Of::allows_failed_sasl);
  draws.Draw("connection_watch_bytes_max", &Of::connection_watch_bytes_max, {2000});
  draws.Draw("watch_bytes_max", &Of::watch_bytes_max, {3000});
  draws.Draw("connections_max", &Of::connections_max, {8});
}

void Context::Log(uint32_t server, std::string_view text) const {
  if (is_observed()) world.observer->OnLog(world.now, {server, 0}, text);
}

std::string_view Context::DigestOf(std::string_view login) {
  return *digests.insert(DigestWith(options.digest_algorithm, login)).first;
}

// A host uses the links of the server with whose number its name begins (StackWires). No partition cuts those of 0.
std::string Context::NewAddress(uint32_t client) {
  const uint32_t number = ++addresses[client];
  LOCKSTEP_CHECK(number < 1 << 16);
  return absl::StrCat(client % 2 == 1 ? 0 : 1 + client / 2 % world.scenario.servers, ".", client, ".", number >> 8, ".",
                      number & 0xff);
}

}  // namespace lockstep::sim::zk
