// ForcedStartPage is all that a member serves on its peer URLs while it decides whether it may force a new cluster.
// Members that are forced at the same moment see each other by it.
#ifndef LOCKSTEP_SERVER_MEMBER_FORCED_START_PAGE_H_
#define LOCKSTEP_SERVER_MEMBER_FORCED_START_PAGE_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/network.h"
#include "server/http/http_server.h"
#include "server/member/environment.h"
#include "server/member/settings.h"

namespace lockstep::server {

class ForcedStartPage {
 public:
  static constexpr char kPath[] = "/forced-start";

  // Returns false for what some other server says at kPath.
  static bool IsPage(std::string_view text) { return text.starts_with(kPrefix); }

  // `env` must outlive this object.
  explicit ForcedStartPage(MemberEnvironment& env);

  // Serves the page until this object is destroyed. `network` must outlive it. Errors: those of the addresses.
  absl::Status Listen(runtime::Network& network, const Settings& settings);

  // Returns the page's text, which is random, so that a member notices if it has reached itself under another address.
  const std::string& text() const { return text_; }

 private:
  static constexpr char kPrefix[] = "forced start ";

  const std::string text_;
  const RpcMethods no_methods_;
  HttpService service_;
  HttpServer server_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_FORCED_START_PAGE_H_
