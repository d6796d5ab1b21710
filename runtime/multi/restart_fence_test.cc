#include "runtime/multi/restart_fence.h"

#include <memory>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "runtime/group/bootstrap/roster.h"

namespace lockstep::runtime {
namespace {

class NoteCounter final : public ForwardingTransport {
 public:
  NoteCounter() : ForwardingTransport(nullptr) {}
  void SetNoteReceiver(uint64_t, Topic, ReceiveNote receive) override { deliver = std::move(receive); }
  void SendNote(uint64_t, Topic, NodeId, std::string_view note) override {
    ++sent;
    last = note;
  }

  ReceiveNote deliver;
  int sent = 0;
  std::string last;
};

TEST(RestartFenceTest, StopsAFormerMemberThatHasNeverHeardOfTheSurvivor) {
  constexpr uint64_t kFormer = 0x1234'5678'9abc'def0;
  constexpr NodeId kPeer{2, 0};
  const uint64_t forced = ForcedIdentityOf(kFormer, /*random=*/0);
  const uint64_t forced_again = ForcedIdentityOf(forced, /*random=*/0x77'0000'0077);
  RestartFence fence(std::make_unique<NoteCounter>(), {.self = {1, 0}, .disk = 11, .forced_identity = forced_again},
                     {});
  auto& notes = static_cast<NoteCounter&>(fence.inner());
  int admitted = 0;
  fence.SetNoteReceiver(7, Topic::kAcknowledgedPositions, [&](NodeId, std::string_view) { ++admitted; });
  const auto greet = [&](uint64_t group) {
    notes.deliver(kPeer, "\1" + roster::Encode({.group = group, .members = {{kPeer, {.identity = {22}}}}}));
    return std::pair(std::exchange(admitted, 0), std::exchange(notes.sent, 0));
  };
  EXPECT_EQ(greet(kFormer), std::pair(0, 1));
  EXPECT_EQ(greet(forced), std::pair(0, 1));
  EXPECT_EQ(greet(kFormer + 1), std::pair(0, 0));
  EXPECT_EQ(greet(forced_again), std::pair(1, 0));
}

TEST(RestartFenceTest, AMemberJoinsOnlyOnceItHasStoredTheAncestry) {
  const Ancestry ancestry = {5, 4};
  const std::string handshake = "R" + roster::Encode({.members = {{{2, 0}, {.identity = {22}}}}});
  Completion saved;
  const auto save = [&](const Ancestry& given, Completion done) {
    EXPECT_EQ(given, ancestry);
    saved = std::move(done);
  };
  RestartFence member(std::make_unique<NoteCounter>(), {}, ancestry);
  RestartFence joiner(std::make_unique<NoteCounter>(), {.group_identity = [] { return 0; }, .save = save}, {});
  int admitted = 0;
  for (RestartFence* fence : {&member, &joiner})
    fence->SetNoteReceiver(7, Topic::kAcknowledgedPositions, [&](NodeId, std::string_view) { ++admitted; });
  const auto greet = [&](RestartFence& from, RestartFence& to) {
    from.SendNote(7, Topic::kAcknowledgedPositions, {1, 0}, handshake);
    static_cast<NoteCounter&>(to.inner()).deliver({2, 0}, static_cast<NoteCounter&>(from.inner()).last);
  };
  greet(member, joiner);
  saved(absl::ResourceExhaustedError("the disk is full"));
  greet(joiner, member);
  greet(member, joiner);
  EXPECT_EQ(admitted, 0);
  saved(absl::OkStatus());
  greet(joiner, member);
  EXPECT_EQ(admitted, 2);
}

}  // namespace
}  // namespace lockstep::runtime
