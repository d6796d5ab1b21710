// An integer is no timeout. In particular, 0 must not select the overload with a callback, which does not wait.
#include <chrono>

#include "gtest/gtest.h"
#include "lockstep/client.h"
#include "lockstep/groups.h"

namespace lockstep {
namespace {

template <typename Caller, typename... Group>
constexpr bool kAcceptsDuration = requires(Caller& caller, Group... group) {
  caller.Propose(group..., "x", std::chrono::seconds(1));
  caller.Read(group..., "x", ReadLevel::kStale, std::chrono::seconds(1));
};

template <typename Caller, typename... Group>
constexpr bool kAcceptsZero = requires(Caller& caller, Group... group) {
  caller.Propose(group..., "x", 0);
}
|| requires(Caller& caller, Group... group) { caller.Read(group..., "x", ReadLevel::kStale, 0); };

template <typename Caller, typename... Group>
constexpr bool kAcceptsOnlyDuration = kAcceptsDuration<Caller, Group...> && !kAcceptsZero<Caller, Group...>;

TEST(TimeoutsTest, ZeroDoesNotCompile) {
  EXPECT_TRUE(kAcceptsOnlyDuration<Client>);
  EXPECT_TRUE(kAcceptsOnlyDuration<GroupClient>);
  EXPECT_TRUE(kAcceptsOnlyDuration<NodeThread>);
  EXPECT_TRUE((kAcceptsOnlyDuration<MultiNode, GroupId>));
}

}  // namespace
}  // namespace lockstep
