#include "runtime/posix/resolver.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {
namespace {

// FakeNames is a fake DNS resolver. Its responses can be late, missing or wrong, or say that the name does not exist.
class FakeNames final : public NameLookup {
 public:
  struct Answer {
    std::vector<std::string> addresses;          // If empty, the name does not exist.
    std::optional<int64_t> delay_micros = 1000;  // If unset, the lookup never completes.
    bool fails = false;
  };
  explicit FakeNames(MemoryClock& clock) : clock_(clock) {}

  void Look(const std::string& host, int family, std::function<void(Found)> done) override {
    ++asked;
    const Answer& answer = answers[{host, family}];
    if (!answer.delay_micros.has_value()) return;
    Found found = absl::NotFoundError(absl::StrCat(host, ": no such name"));
    if (answer.fails) found = absl::UnavailableError(absl::StrCat(host, ": try again"));
    if (!answer.fails && !answer.addresses.empty()) {
      found = std::vector<SocketAddress>();
      for (const std::string& address : answer.addresses) found->push_back(*ParseNumericHost(address, 0));
    }
    clock_.RunAfter(*answer.delay_micros, [done = std::move(done), found = std::move(found)] { done(found); });
  }

  std::map<std::pair<std::string, int>, Answer> answers;
  int asked = 0;

 private:
  MemoryClock& clock_;
};

class ResolverTest : public testing::Test {
 protected:
  // Returns the result that arrives within `timeout_micros`: addresses, an error, or "nothing yet".
  std::string Resolve(const std::string& host, int64_t timeout_micros = 500'000) {
    auto told = std::make_shared<std::string>("nothing yet");
    resolver.Resolve(host, [told](const NameLookup::Found& found) {
      *told = found.ok() ? absl::StrJoin(*found, " ",
                                         [](std::string* out, const SocketAddress& address) {
                                           const std::string text = ToText(address);
                                           out->append(text, 0, text.rfind(':'));
                                         })
                         : std::string(found.status().message());
    });
    EXPECT_EQ(*told, "nothing yet") << "not within the call";
    clock.Advance(timeout_micros);
    return *told;
  }
  void Set(const std::string& host, FakeNames::Answer six, FakeNames::Answer four) {
    names.answers[{host, AF_INET6}] = std::move(six);
    names.answers[{host, AF_INET}] = std::move(four);
  }

  MemoryClock clock;
  FakeNames names{clock};
  Resolver resolver{clock, clock, names};
};

TEST_F(ResolverTest, AddressFamiliesAlternate) {
  Set("a", {{"::1", "::2", "::3"}}, {{"127.0.0.1"}});
  EXPECT_EQ(Resolve("a"), "[::1] 127.0.0.1 [::2] [::3]");
  Set("b", {}, {{"127.0.0.1", "127.0.0.2"}});
  EXPECT_EQ(Resolve("b"), "127.0.0.1 127.0.0.2");
}

TEST_F(ResolverTest, NoNameWaitsForAnother) {
  Set("silent", {{}, std::nullopt}, {{}, std::nullopt});
  Set("quick", {}, {{"127.0.0.1"}});
  EXPECT_EQ(Resolve("silent"), "nothing yet");
  EXPECT_EQ(Resolve("quick"), "127.0.0.1");
}

TEST_F(ResolverTest, AFamilyThatIsNeverAnsweredIsNotWaitedFor) {
  Set("a", {{}, std::nullopt}, {{"127.0.0.1"}});
  EXPECT_EQ(Resolve("a", 60'000), "127.0.0.1");
  // The IPv4 result arrives first, but the resolver waits briefly for IPv6, which it prefers.
  Set("b", {{"::1"}, 40'000}, {{"127.0.0.1"}});
  EXPECT_EQ(Resolve("b"), "[::1] 127.0.0.1");
}

// The first caller times out after two seconds, as a connection attempt does. The late result is cached for the
// next caller.
TEST_F(ResolverTest, ALateAnswerServesTheNextOne) {
  Set("slow", {{}, 5'000'000}, {{"127.0.0.1"}, 5'000'000});
  EXPECT_EQ(Resolve("slow", 2'000'000), "nothing yet");
  clock.Advance(4'000'000);
  EXPECT_EQ(Resolve("slow", 200'000), "127.0.0.1");
}

TEST_F(ResolverTest, CachedResultIsUsedDuringAnOutage) {
  Set("a", {}, {{"127.0.0.1"}});
  EXPECT_EQ(Resolve("a"), "127.0.0.1");
  clock.Advance(60'000'000);
  Set("a", {{}, std::nullopt}, {{}, std::nullopt});
  EXPECT_EQ(Resolve("a", 100'000), "127.0.0.1");
  Set("b", {}, {{"127.0.0.2"}});
  EXPECT_EQ(Resolve("b"), "127.0.0.2");
  clock.Advance(60'000'000);
  Set("b", {.fails = true}, {.fails = true});
  EXPECT_EQ(Resolve("b"), "127.0.0.2");
  clock.Advance(25 * 3'600'000'000);
  EXPECT_EQ(Resolve("b"), "b: try again") << "not for ever";
}

TEST_F(ResolverTest, ANameThatMovesIsFoundAtItsNewAddress) {
  Set("a", {}, {{"127.0.0.1"}});
  EXPECT_EQ(Resolve("a"), "127.0.0.1");
  const int asked = names.asked;
  EXPECT_EQ(Resolve("a"), "127.0.0.1");
  EXPECT_EQ(names.asked, asked) << "not asked again at once";
  clock.Advance(1'000'000);
  Set("a", {}, {{"127.0.0.9"}});
  EXPECT_EQ(Resolve("a"), "127.0.0.9");
  clock.Advance(1'000'000);
  Set("a", {}, {});
  EXPECT_EQ(Resolve("a"), "a: no such name");
}

// With a wrong DNS record, an unrelated server may accept the connection.
TEST_F(ResolverTest, AnAddressWhereConnectionsDoNotLastGoesBehindTheOthers) {
  Set("a", {}, {{"127.0.0.1", "127.0.0.2", "127.0.0.3"}});
  EXPECT_EQ(Resolve("a"), "127.0.0.1 127.0.0.2 127.0.0.3");
  resolver.Connected("a", *ParseNumericHost("127.0.0.1", 80));
  EXPECT_EQ(Resolve("a"), "127.0.0.2 127.0.0.3 127.0.0.1");
  resolver.Connected("a", *ParseNumericHost("127.0.0.2", 80));
  EXPECT_EQ(Resolve("a"), "127.0.0.3 127.0.0.1 127.0.0.2");
  resolver.Lasted("a", *ParseNumericHost("127.0.0.2", 80));
  EXPECT_EQ(Resolve("a"), "127.0.0.2 127.0.0.3 127.0.0.1");
}

}  // namespace
}  // namespace lockstep::runtime
