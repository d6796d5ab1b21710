// CarelessClients sends generated requests (server/sim/service/request_generator.h) to any member, as any user or none,
// several at a time, and cancels some of them. Its checks are those that hold for any request.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_CARELESS_CLIENTS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_CARELESS_CLIENTS_H_

#include <google/protobuf/message.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>

#include "kvsm/api/kv.pb.h"
#include "runtime/clock.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"

namespace lockstep::sim::member {

class CarelessClients {
 public:
  // The arguments outlive this object.
  CarelessClients(Context& context, Fleet& fleet, Api& api)
      : context_(context), fleet_(fleet), api_(api), timer_(context.tasks) {}

  // Begins to send requests in some of the runs. They neither raise alarms nor switch authentication on or off, because
  // the other clients' checks rely on both.
  void Start();
  void Stop() { timer_.Stop(); }
  // Sends some requests without that restriction, each of which must be answered unless it waits for another client.
  // Requires: the faults and the other clients have ended.
  void SendLastRequests();

  bool is_enabled() const { return is_enabled_; }
  bool is_idle() const { return open_calls_ == 0 && !timer_.is_set(); }

 private:
  struct Call;

  void SendBursts(int count);
  void Send(const Host& host);
  void Check(const Call& call, const server::RpcStatus& status);
  void CheckPart(const Call& call, const google::protobuf::Message& part);
  void CheckPair(const Call& call, const mvccpb::KeyValue& pair);
  void RepeatRange(const std::shared_ptr<Call>& call);
  void Fail(const char* property, const Call& call, const std::string& evidence);

  Context& context_;
  Fleet& fleet_;
  Api& api_;
  bool is_enabled_ = false;
  bool is_unrestricted_ = false;
  int open_calls_ = 0;
  // Holds the pairs of all responses, by their cluster's number, their key and their revision.
  std::map<std::tuple<uint32_t, std::string, int64_t>, mvccpb::KeyValue> pairs_;
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_CARELESS_CLIENTS_H_
