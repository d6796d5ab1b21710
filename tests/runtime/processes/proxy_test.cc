#include "tests/runtime/processes/proxy.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

namespace lockstep::tests {
namespace {

sockaddr_in Loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<uint16_t>(port));
  return address;
}

// A node may close its connections just as the proxy is destroyed. The proxy's pending work for those connections must
// not run after the destruction.
TEST(ProxyTest, EndsWhileItsConnectionsEnd) {
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in at = Loopback(0);
  socklen_t size = sizeof at;
  ASSERT_EQ(bind(listener, reinterpret_cast<sockaddr*>(&at), size), 0);
  ASSERT_EQ(listen(listener, SOMAXCONN), 0);
  ASSERT_EQ(getsockname(listener, reinterpret_cast<sockaddr*>(&at), &size), 0);
  for (int round = 0; round < 300; ++round) {
    Proxy proxy;
    const std::string line = proxy.Open(1, 2, "127.0.0.1:" + std::to_string(ntohs(at.sin_port)));
    const sockaddr_in target = Loopback(std::stoi(line.substr(line.find(':') + 1)));
    const int caller = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ASSERT_EQ(connect(caller, reinterpret_cast<const sockaddr*>(&target), sizeof target), 0);
    // These calls only wait until the proxy has accepted the connection. Each takes one iteration of its event loop.
    for (int turn = 0; turn < 3; ++turn) proxy.SetCut(1, 2, false);
    close(caller);
  }
  close(listener);
}

}  // namespace
}  // namespace lockstep::tests
