#include "runtime/web_access.h"

#include <gtest/gtest.h>

namespace lockstep::runtime {
namespace {

TEST(WebAccessTest, OnlyListedOriginsAreAllowed) {
  EXPECT_TRUE(WebAccess().AllowsOrigin(""));
  EXPECT_FALSE(WebAccess().AllowsOrigin("http://localhost:2379"));
  const WebAccess access{.origins = {"https://ui.example"}};
  EXPECT_TRUE(access.AllowsOrigin("https://ui.example"));
  for (const char* origin : {"null", "*", "http://ui.example", "https://ui.example:1", "https://ui.example.example"}) {
    EXPECT_FALSE(access.AllowsOrigin(origin)) << origin;
  }
  EXPECT_TRUE(WebAccess{.origins = {"*"}}.AllowsOrigin("null"));
}

TEST(WebAccessTest, ALoopbackPortRefusesForeignHosts) {
  const WebAccess access{.own_addresses = {"m1.example:2380"}};
  for (const char* host :
       {"", "localhost", "LocalHost.:1", "127.0.0.1:2379", "127.8.9.1", "[::1]", "[::1]:2379", "M1.example:2379"}) {
    EXPECT_TRUE(access.AllowsHost(host, PortKind::kLoopback)) << host;
  }
  for (const char* host : {"page.example", "localhost.example:2379", "127.0.0.1.example", "127.de", "a.m1.example",
                           "192.0.2.1:2379", "[::2]:2379", "[", ":2379"}) {
    EXPECT_FALSE(access.AllowsHost(host, PortKind::kLoopback)) << host;
    EXPECT_TRUE(access.AllowsHost(host, PortKind::kNetwork)) << host;
    EXPECT_TRUE(WebAccess{.hosts = {"*"}}.AllowsHost(host, PortKind::kLoopback)) << host;
  }
}

TEST(WebAccessTest, AListOfHostsAppliesToEveryPortThatRebindingReaches) {
  const WebAccess access{.hosts = {"Store.example", "2001:db8::1"}};
  for (const PortKind port : {PortKind::kLoopback, PortKind::kNetwork}) {
    for (const char* host : {"store.example:2379", "[2001:db8::1]:2379", "localhost"}) {
      EXPECT_TRUE(access.AllowsHost(host, port)) << host;
    }
    EXPECT_FALSE(access.AllowsHost("page.example", port));
  }
  // Probes and scrapers use an address that the server does not know.
  EXPECT_TRUE(access.AllowsHost("192.0.2.1:2381", PortKind::kNetwork));
  EXPECT_TRUE(access.AllowsHost("page.example", PortKind::kEncrypted));
  EXPECT_TRUE(access.AllowsHost("unix://peer.sock", PortKind::kSocketFile));
}

TEST(WebAccessTest, APortsKindFollowsFromItsAddress) {
  for (const char* address : {"127.0.0.1:1", "127.3.2.1:1", "[::1]:1", "[::ffff:127.0.0.1]:1"}) {
    EXPECT_EQ(PortKindOf(address, false), PortKind::kLoopback) << address;
    EXPECT_EQ(PortKindOf(address, true), PortKind::kEncrypted) << address;
  }
  for (const char* address : {"0.0.0.0:1", "[::]:1", "192.0.2.1:1"}) {
    EXPECT_EQ(PortKindOf(address, false), PortKind::kNetwork) << address;
  }
  EXPECT_EQ(PortKindOf("unix://localhost:1", false), PortKind::kSocketFile);
}

}  // namespace
}  // namespace lockstep::runtime
