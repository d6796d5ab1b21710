// These tests check the stories of failures, on runs that are written by hand.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "traces/trace.pb.h"
#include "traces/view/application_story.h"
#include "traces/view/storyteller.h"

namespace lockstep::traces::view {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

std::vector<std::string> SentencesOf(const Story& story) {
  std::vector<std::string> texts;
  texts.reserve(story.sentences.size());
  for (const Sentence& sentence : story.sentences) texts.push_back(sentence.text);
  return texts;
}

std::vector<std::string> RowsOf(const Story& story) {
  std::vector<std::string> rows;
  for (const StoryTable::Row& row : story.tables.at(0).rows) rows.push_back(absl::StrJoin(row.cells, "|"));
  return rows;
}

// The fixture writes a run of an adapter with three nodes, whose logs have at most one entry. An event takes 1 ms.
class RaftStoryTest : public testing::Test {
 protected:
  explicit RaftStoryTest(bool has_adapter = true) : has_adapter_(has_adapter) {
    for (const uint32_t node : {1, 2, 3}) Start(node);
  }

  int Take(const proto::Record& record) {
    columns_.Take(record);
    chronicle_.Take(record);
    return static_cast<int>(columns_.micros.size()) - 1;
  }
  template <typename Event>
  void Fill(Event& event, uint32_t node) {
    event.set_time_micros(now_ += 1000);
    event.mutable_node()->set_number(node);
  }
  template <typename Event>
  void FillState(Event& event, uint32_t node) {
    Fill(event, node);
    *event.mutable_state() = states_[node];
    if (!has_adapter_) return;
    event.mutable_exchange();
    if (states_[node].last_log().index() != 0) *event.mutable_exchange()->add_terms() = states_[node].last_log();
  }
  void Start(uint32_t node) {
    states_[node].Clear();
    proto::Record record;
    FillState(*record.mutable_start(), node);
    Take(record);
  }
  void Step(uint32_t node, const std::string& words = "tick", const std::string& output = "") {
    proto::Record record;
    FillState(*record.mutable_step(), node);
    record.mutable_step()->set_step(++steps_);
    if (has_adapter_) {
      proto::Exchange& exchange = *record.mutable_step()->mutable_exchange();
      exchange.set_words(words);
      exchange.set_input(words == "tick" ? "tick 0" : "propose 0");
      exchange.set_output(output);
    }
    Take(record);
  }
  void Become(uint32_t node, proto::Role role, uint64_t term, uint32_t vote = 0) {
    states_[node].set_role(role);
    states_[node].set_term(term);
    states_[node].mutable_voted_for()->set_number(vote);
    Step(node);
  }
  void Append(uint32_t node, int command) {
    states_[node].mutable_last_log()->set_index(1);
    states_[node].mutable_last_log()->set_term(states_[node].term());
    states_[node].set_durable_index(1);
    Step(node, absl::StrCat("request 1 proposes command ", command, " (client 0: write key 0 = ", command, ")"),
         absl::StrCat("put entry 1 ", states_[node].term(), " command ", command, "\n"));
  }
  // These three write the records of the simulator's own stacks, whose commands all have 5 bytes.
  void Call(uint32_t client, uint64_t value) {
    proto::Record record;
    Fill(*record.mutable_operation(), 0);
    record.mutable_operation()->set_client(client);
    record.mutable_operation()->set_sequence(4);
    record.mutable_operation()->set_kind(proto::OPERATION_KIND_WRITE);
    record.mutable_operation()->set_argument(value);
    Take(record);
  }
  void Log(uint32_t node, const std::string& text) {
    proto::Record record;
    Fill(*record.mutable_log(), node);
    record.mutable_log()->set_text(text);
    Take(record);
  }
  // The node takes its first entry from `sender`, or else from request 9.
  void Write(uint32_t node, uint32_t sender = 0) {
    states_[node].mutable_last_log()->set_index(1);
    states_[node].mutable_last_log()->set_term(1);
    proto::Record record;
    proto::Step& step = *record.mutable_step();
    FillState(step, node);
    step.set_step(++steps_);
    proto::Effect& effect = *step.add_effects();
    effect.mutable_append_log()->set_first(1);
    proto::Entry& entry = *effect.mutable_append_log()->add_entries();
    entry.set_term(1);
    entry.set_bytes(5);
    entry.set_kind(proto::ENTRY_KIND_COMMAND);
    if (sender != 0) {
      proto::Message& message = *step.mutable_input()->mutable_receive()->mutable_message();
      message.mutable_source()->set_number(sender);
      *message.mutable_append_entries()->add_entries() = entry;
    } else {
      proto::Proposal& proposal = *step.mutable_input()->mutable_propose()->add_proposals();
      proposal.set_request_id(9);
      proposal.set_bytes(5);
    }
    Take(record);
  }
  void Commit(uint32_t node) {
    states_[node].set_commit_index(1);
    Step(node);
  }
  void Compact(uint32_t node) {
    *states_[node].mutable_base() = states_[node].last_log();
    Step(node);
  }
  void Answer(uint64_t value, proto::Answer answer) {
    proto::Record record;
    Fill(*record.mutable_operation(), 0);
    record.mutable_operation()->set_kind(proto::OPERATION_KIND_WRITE);
    record.mutable_operation()->set_argument(value);
    record.mutable_operation()->set_answer(answer);
    Take(record);
  }
  int Fault(const std::string& name, uint32_t node) {
    proto::Record record;
    Fill(*record.mutable_fault(), node);
    record.mutable_fault()->set_name(name);
    return Take(record);
  }
  void Stop(uint32_t node) {
    proto::Record record;
    Fill(*record.mutable_crash(), node);
    Take(record);
  }
  Storyteller Tell(const std::string& property, uint32_t node, const std::string& evidence) {
    proto::Record record;
    proto::Violation& violation = *record.mutable_end()->mutable_violation();
    record.mutable_end()->set_simulated_micros(now_);
    violation.set_time_micros(now_);
    violation.set_step(steps_);
    violation.mutable_node()->set_number(node);
    violation.set_property(property);
    violation.set_evidence(evidence);
    Take(record);
    return {columns_, chronicle_};
  }

 private:
  const bool has_adapter_;
  Columns columns_;
  Chronicle chronicle_{columns_};
  proto::NodeState states_[4];
  int64_t now_ = 0;
  uint64_t steps_ = 0;
};

TEST_F(RaftStoryTest, AConflictShowsBothCommands) {
  Become(1, proto::ROLE_LEADER, 1);
  Append(1, 7);
  Become(2, proto::ROLE_LEADER, 1);
  Append(2, 8);
  const Storyteller teller = Tell("LogMatching", 2, "Node 2 has entry 1:1 with another content.\nLogs must match.");
  EXPECT_THAT(RowsOf(teller.story()), ElementsAre("1|1|command 7 (client 0: write key 0 = 7)|node 1|not committed",
                                                  "1|1|command 8 (client 0: write key 0 = 8)|node 2|not committed"));
  EXPECT_EQ(teller.story().violation.text, "Node 2 has entry 1 (written in term 1) with another content.");
  EXPECT_EQ(teller.story().meaning, "Logs must match.");
  EXPECT_EQ(teller.mark().lost_index, 0u);
}

TEST_F(RaftStoryTest, ALostWriteIsMarkedAndOtherFaultsAreHidden) {
  Become(1, proto::ROLE_LEADER, 1);
  const int loss = Fault("loss", 1);
  Append(1, 7);
  const int bystander = Fault("slow-disk", 3);
  Commit(1);
  Answer(7, proto::ANSWER_OK);
  Fault("pause", 1);
  Become(2, proto::ROLE_LEADER, 2);
  const Storyteller teller = Tell("LeaderCompleteness", 2, "Node 2 leads term 2 without 1:1.");
  EXPECT_THAT(SentencesOf(teller.story()),
              ElementsAre("Node 1 becomes the leader of term 1.",
                          "Node 1 appends entry 1 of term 1: command 7 (client 0: write key 0 = 7).",
                          "Node 1 commits entry 1 of term 1, when node 1 has synced it.",
                          "Client 0 is told that its request to write key 0 = 7 has succeeded.", "Node 1 is paused.",
                          "Node 2 becomes the leader of term 2."));
  EXPECT_THAT(RowsOf(teller.story()), ElementsAre(HasSubstr("LOST: committed by node 1, but missing at node 2")));
  EXPECT_EQ(teller.mark().lost_index, 1u);
  EXPECT_THAT(teller.story().hidden_faults, ElementsAre(loss, bystander));
}

TEST_F(RaftStoryTest, AnEntryThatWasNeverCommittedIsNotLost) {
  Become(1, proto::ROLE_LEADER, 1);
  Append(1, 7);
  Become(2, proto::ROLE_LEADER, 2);
  EXPECT_EQ(Tell("Linearizability", 0, "no order explains this").mark().lost_index, 0u);
}

TEST_F(RaftStoryTest, ALossThatOnlyClientsNoticeIsFound) {
  Become(1, proto::ROLE_LEADER, 1);
  Append(1, 7);
  Commit(1);
  Become(2, proto::ROLE_LEADER, 2);
  const Storyteller teller = Tell("Linearizability", 0, "no order explains this");
  EXPECT_EQ(teller.mark().lost_index, 1u);
  EXPECT_THAT(SentencesOf(teller.story()), Contains("Node 2 becomes the leader of term 2, without entry 1 of term 1."));
}

TEST_F(RaftStoryTest, AnElectionTellsTheForgottenVoteButNoCrashThatTheTraceLacks) {
  Become(3, proto::ROLE_FOLLOWER, 1, 1);
  Become(1, proto::ROLE_LEADER, 1, 1);
  Stop(3);
  Start(3);
  Become(3, proto::ROLE_FOLLOWER, 1, 2);
  Become(2, proto::ROLE_LEADER, 1, 2);
  EXPECT_THAT(SentencesOf(Tell("ElectionSafety", 2, "Node 2 leads term 1, which node 1 leads too.").story()),
              ElementsAre("Node 3 votes for node 1 in term 1.", HasSubstr("Node 1 becomes the leader of term 1"),
                          "Node 3 stops.", "Node 3 restarts in term 0, after it has been in term 1.",
                          "Node 3 votes for node 2 in term 1.", HasSubstr("Node 2 becomes the leader of term 1")));
}

TEST_F(RaftStoryTest, AFailureOfProgressShowsEachNode) {
  Become(1, proto::ROLE_LEADER, 1);
  Append(1, 7);
  Commit(1);
  Stop(1);
  Become(2, proto::ROLE_CANDIDATE, 2);
  Fault("pause", 3);
  Answer(8, proto::ANSWER_UNKNOWN);
  Answer(9, proto::ANSWER_FAILED);
  const Storyteller teller = Tell("Liveness", 0, "no write has been answered");
  EXPECT_THAT(RowsOf(teller.story()),
              ElementsAre("1||down|1||1|1|1|0|none|0.006 s|", "2||candidate|2||0|0|0|0|none|0.008 s|",
                          "3||follower|0||0|0|0|0|none|0.003 s|no step since the fault pause"));
  EXPECT_THAT(
      SentencesOf(teller.story()),
      ElementsAre(
          "Node 1 becomes the leader of term 1.", "Node 1 has committed entry 1, and no node commits a later one.",
          "Node 1 stops.", "Node 2 campaigns, but no node is elected from now on.", "Node 3 is paused.",
          "A call of client 0 ends with an unknown outcome: write key 0 = 8. No later write succeeds (1 tried)."));
}

TEST_F(RaftStoryTest, ACrashSaysHowLongTheNodeIsDown) {
  Become(1, proto::ROLE_LEADER, 1);
  Stop(1);
  Step(2);
  Start(1);
  EXPECT_THAT(SentencesOf(Tell("Liveness", 0, "no write has been answered").story()),
              Contains("Node 1 stops, and is down for 2.0 ms."));
}

class OwnStackStoryTest : public RaftStoryTest {
 protected:
  OwnStackStoryTest() : RaftStoryTest(/*has_adapter=*/false) {}
};

TEST_F(OwnStackStoryTest, AConflictWithinOneTermShowsBothCommandsAndWhoHoldsThem) {
  Become(1, proto::ROLE_LEADER, 1);
  Become(2, proto::ROLE_LEADER, 1);
  Call(0, 7);
  Call(1, 8);
  Log(1, "request 9 proposes operation 4 of client 1");
  Log(2, "request 9 proposes operation 4 of client 0");
  Write(1);
  Write(2);
  Write(3, /*sender=*/1);
  Commit(1);
  Commit(2);
  EXPECT_THAT(RowsOf(Tell(kUnexpected, 0, "the value is 8").story()),
              ElementsAre("1|1|the command of client 1 to write key 0 = 8|nodes 1 and 3|committed by node 1",
                          "1|1|the command of client 0 to write key 0 = 7|node 2|committed by node 2"));
}

TEST_F(OwnStackStoryTest, ALostWriteNamesItsCommand) {
  Become(1, proto::ROLE_LEADER, 1);
  Log(1, "request 9 proposes the command Put {key: \"a\"}");
  Write(1);
  Commit(1);
  Become(2, proto::ROLE_LEADER, 2);
  EXPECT_THAT(RowsOf(Tell("LeaderCompleteness", 2, "leads term 2 without 1:1").story()),
              ElementsAre("1|1|the command Put {key: \"a\"}|node 1|LOST: committed by node 1, but missing at node 2"));
}

TEST_F(OwnStackStoryTest, ALaterNoteNamesAnEntryOfItsOwnGroup) {
  Become(1, proto::ROLE_LEADER, 1);
  Write(1);
  Log(1, "entry 1 of term 1 in group 0 holds the deletion of 'a'");
  Log(1, "entry 1 of term 1 in group 7 holds the deletion of 'b'");
  Write(2, /*sender=*/1);
  EXPECT_THAT(RowsOf(Tell("LogMatching", 1, "has 1:1").story()),
              ElementsAre(HasSubstr("|the deletion of 'a'|nodes 1 and 2|")));
}

TEST_F(OwnStackStoryTest, ACompactedLogIsNotSaidToHoldTheEntry) {
  Become(1, proto::ROLE_LEADER, 1);
  Write(1);
  Write(2, /*sender=*/1);
  Compact(2);
  EXPECT_THAT(RowsOf(Tell("LogMatching", 1, "has 1:1").story()), ElementsAre(HasSubstr("|node 1; earlier node 2|")));
}

TEST_F(OwnStackStoryTest, TheNoteOfAnEarlierProcessNamesNothing) {
  Call(0, 7);
  Log(1, "request 9 proposes operation 4 of client 0");
  Stop(1);
  Start(1);
  Become(1, proto::ROLE_LEADER, 1);
  Write(1);
  EXPECT_THAT(RowsOf(Tell("LogMatching", 1, "has 1:1").story()),
              ElementsAre(HasSubstr("|a command of 5 bytes, proposed while client 0 waited to write key 0 = 7|")));
}

TEST(ExplainTest, LeavesQuotedTextAsItIs) {
  proto::Violation violation;
  violation.set_property("SuccessAppliedProp");
  violation.set_evidence(R"(the node's 'it\'s 10:30 now' and "at 11:45 too" are in 5:3)");
  EXPECT_EQ(Explain(violation).text,
            R"(the node's 'it\'s 10:30 now' and "at 11:45 too" are in entry 5 (written in term 3))");
}

TEST(ExplainTest, FindsTheIndexAtWhichTheLogsDiffer) {
  const auto index_in = [](const std::string& property, const std::string& evidence) {
    proto::Violation violation;
    violation.set_property(property);
    violation.set_evidence(evidence);
    return Explain(violation).index;
  };
  EXPECT_EQ(index_in("LogMatching", "entry 5:3 follows term 1 here and term 2 elsewhere"), 4u);
  EXPECT_EQ(index_in("StateMachineSafety", "applies x at index 9, where that of another node was y at index 6"), 6u);
  EXPECT_EQ(index_in("StateMachineSafety", "another command was applied at 3 than elsewhere"), 3u);
  EXPECT_EQ(index_in("ACheckOfTheUser", "at index 3"), 0u);
}

// The fixture writes a run of three processes, which are called "p1", "p2" and "p3". A row takes 1 ms.
class ApplicationStoryTest : public testing::Test {
 protected:
  using Activity = proto::Activity;

  int Add(uint32_t server, Activity::Kind kind, const std::string& text, proto::Phase phase, int span) {
    Activity& row = run_.rows.emplace_back();
    const int at = static_cast<int>(run_.rows.size()) - 1;
    row.set_time_micros(int64_t{1000} * at);
    row.set_server(server);
    row.set_lane(absl::StrCat("p", server));
    row.set_kind(kind);
    row.set_text(text);
    row.set_phase(phase);
    row.set_span(span < 0 ? at : span);
    return at;
  }
  int Begin(uint32_t server, Activity::Kind kind, const std::string& text) {
    return Add(server, kind, text, proto::PHASE_BEGIN, -1);
  }
  int End(int at, const std::string& result) {
    const Activity row = run_.rows[at];
    return Add(row.server(), row.kind(), row.text() + ": " + result, proto::PHASE_END, at);
  }
  int Lose(uint32_t server) {
    const int at = Add(server, Activity::KIND_LOG, "loss", proto::PHASE_ONCE, -1);
    run_.rows[at].clear_lane();
    return at;
  }
  Story Tell(const std::string& evidence, const std::vector<Sentence>& given = {}) {
    run_.violation.set_evidence(evidence);
    return TellApplication(run_, given);
  }

  ApplicationRun run_;
};

TEST_F(ApplicationStoryTest, TwoHoldersOfALockAreToldWithoutOtherFaults) {
  Begin(1, Activity::KIND_LOCK, "holds lock with token 1");
  const int loss = Lose(1), bystander = Begin(3, Activity::KIND_FAULT, "crashed");
  End(Begin(1, Activity::KIND_FAULT, "paused"), "over");
  Begin(2, Activity::KIND_LOCK, "holds lock with token 2");
  const Story story = Tell("p1 and p2 are both inside");
  EXPECT_THAT(SentencesOf(story),
              ElementsAre("p1 holds lock with token 1, and is never told otherwise.", "p1 is paused until 0.004 s.",
                          "p2 holds lock with token 2, and is never told otherwise."));
  EXPECT_THAT(story.hidden_faults, ElementsAre(loss, bystander));
  EXPECT_EQ(Tell("p1 and p2", {{.micros = 3000, .text = "p1 sleeps."}}).sentences.at(0).at, 3);
}

TEST_F(ApplicationStoryTest, ALossDuringAFailedCallStaysVisible) {
  const int call = Begin(1, Activity::KIND_CALL, "Put a");
  const int own = Lose(1), other = Lose(2);
  End(call, "unknown (timeout)");
  const Story story = Tell("p1 has written twice");
  EXPECT_THAT(SentencesOf(story), ElementsAre("p1 calls Put a, which ends at 0.003 s: unknown (timeout)."));
  EXPECT_THAT(story.hidden_faults, testing::AllOf(Contains(other), Not(Contains(own))));
  EXPECT_THAT(story.tables, IsEmpty());
}

TEST_F(ApplicationStoryTest, AFailureOfProgressShowsEachProcess) {
  Begin(1, Activity::KIND_LOCK, "holds lock with token 1");
  Begin(2, Activity::KIND_CALL, "Lock lock");
  run_.members[4] = "down";
  EXPECT_THAT(RowsOf(Tell("after 60 seconds without faults: no job is done")),
              ElementsAre("p1|no fault|holds lock with token 1 since 0.000 s||0.000 s|",
                          "p2|no fault||Lock lock since 0.001 s|0.001 s|", "server-4|||||down"));
}

TEST_F(ApplicationStoryTest, OnlyAWholeQuotationMarksARow) {
  const int at = Add(1, Activity::KIND_LOG, "0: create /a/81", proto::PHASE_ONCE, -1);
  EXPECT_TRUE(IsQuoted(run_.rows[at], "'0: create /b/5' has overwritten '0: create /a/81'"));
  EXPECT_FALSE(IsQuoted(run_.rows[at], "'create /b/5' has overwritten 'create /a/8'"));
}

}  // namespace
}  // namespace lockstep::traces::view
