// Helpers for the networks that the environment opens.
#ifndef LOCKSTEP_SERVER_MEMBER_NETWORKS_H_
#define LOCKSTEP_SERVER_MEMBER_NETWORKS_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/network.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Logs that the certificate shown from `address` was refused. `role` is "client" or "member".
void LogRefusal(SeldomLines& log, const std::string& role, const std::string& address, const absl::Status& why);

// A network on which whoever listens is reached at further addresses, too.
class ManyAddresses final : public runtime::Network {
 public:
  ManyAddresses(std::unique_ptr<runtime::Network> below, std::vector<std::string> more)
      : below_(std::move(below)), more_(std::move(more)) {}

  std::unique_ptr<runtime::Connection> Connect(const std::string& address,
                                               runtime::ConnectionHandler& handler) override {
    return below_->Connect(address, handler);
  }
  // The listener's address is `address`.
  absl::StatusOr<std::unique_ptr<runtime::Listener>> Listen(const std::string& address, Accept accept) override;

 private:
  const std::unique_ptr<runtime::Network> below_;
  const std::vector<std::string> more_;
};

// Returns a network that listens at all peer URLs of `settings` when it is asked to listen at the first. If the
// settings have no peer port, it listens nowhere.
std::unique_ptr<runtime::Network> WithAllPeerAddresses(std::unique_ptr<runtime::Network> below,
                                                       const Settings& settings);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_NETWORKS_H_
