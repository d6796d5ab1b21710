// Room: when the quota is reached, some client takes away what it may, and ends the alarm.
#include "server/sim/service/client_space.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim {

using etcdserverpb::AlarmRequest;
using etcdserverpb::AlarmResponse;
using kvsm::CommandKind;

// As etcd's operators are told to: delete, compact, defragment, disarm. What fails is done again by whoever is refused
// next.
void SpaceClients::MakeRoom(uint32_t number) {
  calls_.OpenToMakeRoom(number);
  const uint32_t server = calls_.ChooseServer();
  etcdserverpb::DeleteRangeRequest plain, mixed;
  plain.set_key("p");
  plain.set_range_end("q");
  mixed.set_key("x");
  mixed.set_range_end("y");
  keys_.SendDelete(number, server, plain, [=, this](const CallOutcome& outcome) {
    if (outcome.end != CallEnd::kOk) return calls_.Close(number, outcome, server);
    keys_.SendDelete(number, server, mixed, [=, this](const CallOutcome& also_told) {
      if (also_told.end != CallEnd::kOk) return calls_.Close(number, also_told, server);
      CompactAll(number, server);
    });
  });
}

void SpaceClients::CompactAll(uint32_t number, uint32_t server) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(calls_.revision(number));
  const Asked asked = judge_.Ask(server, calls_.Marked(request), true);
  calls_.Call(number, server, "/etcdserverpb.KV/Compact", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  judge_.Wrote(asked, CommandKind::kCompact,
                               ReadMessage<etcdserverpb::CompactionResponse>(outcome.response));
                } else {
                  calls_.NotWritten(asked, CommandKind::kCompact, outcome);
                }
                // Someone may have compacted it already.
                if (outcome.end != CallEnd::kOk && outcome.end != CallEnd::kError)
                  return calls_.Close(number, outcome, server);
                calls_.Call(number, server, "/etcdserverpb.Maintenance/Defragment", "", calls_.TimeoutMicros(),
                            [=, this](const CallOutcome&) { EndAlarms(number, server); });
              });
}

void SpaceClients::EndAlarms(uint32_t number, uint32_t server) {
  AlarmRequest request;
  const Asked asked = judge_.Ask(server, calls_.Marked(request), true);
  calls_.Call(number, server, "/etcdserverpb.Maintenance/Alarm", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end != CallEnd::kOk) {
                  calls_.NotWritten(asked, CommandKind::kAlarm, outcome);
                  return calls_.Close(number, outcome, server);
                }
                const auto response = ReadMessage<AlarmResponse>(outcome.response);
                judge_.Wrote(asked, CommandKind::kAlarm, response);
                EndAlarm(number, server, {response.alarms().begin(), response.alarms().end()});
              });
}

void SpaceClients::EndAlarm(uint32_t number, uint32_t server, std::deque<etcdserverpb::AlarmMember> alarms) {
  if (alarms.empty()) {
    calls_.MadeRoom();
    return calls_.Close(number, Answer::kOk, server);
  }
  AlarmRequest request;
  request.set_action(AlarmRequest::DEACTIVATE);
  request.set_memberid(alarms.front().memberid());
  request.set_alarm(alarms.front().alarm());
  alarms.pop_front();
  const Asked asked = judge_.Ask(server, calls_.Marked(request), true);
  calls_.Call(number, server, "/etcdserverpb.Maintenance/Alarm", asked.request, calls_.TimeoutMicros(),
              [=, this, alarms = std::move(alarms)](const CallOutcome& outcome) {
                if (outcome.end != CallEnd::kOk) {
                  calls_.NotWritten(asked, CommandKind::kAlarm, outcome);
                  return calls_.Close(number, outcome, server);
                }
                const auto response = ReadMessage<AlarmResponse>(outcome.response);
                judge_.Wrote(asked, CommandKind::kAlarm, response);
                if (response.alarms_size() > 0) judge_.Reached(ServiceGoal::kAlarmEnded);
                EndAlarm(number, server, alarms);
              });
}

}  // namespace lockstep::sim
