#include "server/member/networks.h"

#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

class JointListener final : public runtime::Listener {
 public:
  explicit JointListener(std::vector<std::unique_ptr<runtime::Listener>> listeners)
      : listeners_(std::move(listeners)) {}
  std::string address() const override { return listeners_.front()->address(); }

 private:
  const std::vector<std::unique_ptr<runtime::Listener>> listeners_;
};

// A network whose listeners open no port.
class OutgoingNetwork final : public runtime::Network {
 public:
  explicit OutgoingNetwork(std::unique_ptr<runtime::Network> below) : below_(std::move(below)) {}

  std::unique_ptr<runtime::Connection> Connect(const std::string& address,
                                               runtime::ConnectionHandler& handler) override {
    return below_->Connect(address, handler);
  }
  absl::StatusOr<std::unique_ptr<runtime::Listener>> Listen(const std::string& address, Accept /*accept*/) override {
    return std::make_unique<Unbound>(address);
  }

 private:
  class Unbound final : public runtime::Listener {
   public:
    explicit Unbound(std::string address) : address_(std::move(address)) {}
    std::string address() const override { return address_; }

   private:
    const std::string address_;
  };

  const std::unique_ptr<runtime::Network> below_;
};

}  // namespace

void LogRefusal(SeldomLines& log, const std::string& role, const std::string& address, const absl::Status& why) {
  // The port is left out, because each connection comes from another one.
  const std::string message = absl::StrCat("a ", role, " is refused");
  const std::string host = address.substr(0, address.rfind(':'));
  const std::string reason(why.message());
  // A member of another cluster can mean that two clusters serve the same clients.
  if (role == "member") {
    log.Warn(message, {{"address", host}, {"why", reason}});
  } else {
    log.Info(message, {{"address", host}, {"why", reason}});
  }
}

absl::StatusOr<std::unique_ptr<runtime::Listener>> ManyAddresses::Listen(const std::string& address, Accept accept) {
  std::vector<std::string> addresses = {address};
  addresses.insert(addresses.end(), more_.begin(), more_.end());
  std::vector<std::unique_ptr<runtime::Listener>> listeners;
  for (const std::string& next : addresses) {
    auto listener = below_->Listen(next, accept);
    if (!listener.ok()) return listener.status();
    listeners.push_back(*std::move(listener));
  }
  return std::make_unique<JointListener>(std::move(listeners));
}

std::unique_ptr<runtime::Network> WithAllPeerAddresses(std::unique_ptr<runtime::Network> below,
                                                       const Settings& settings) {
  if (!settings.has_peer_port) return std::make_unique<OutgoingNetwork>(std::move(below));
  std::vector<std::string> more;
  for (size_t i = 1; i < settings.listen_peers.size(); ++i) more.push_back(settings.listen_peers[i].address);
  return std::make_unique<ManyAddresses>(std::move(below), std::move(more));
}

}  // namespace lockstep::server
