// A CallMeter counts one call of gRPC or of the JSON gateway, and finds out where its time goes.
//
// The time is sampled, so a change of phase does not read the clock: at intervals, the server charges the time that has
// passed to the current phase of each open call.
#ifndef LOCKSTEP_SERVER_HTTP_CALL_METER_H_
#define LOCKSTEP_SERVER_HTTP_CALL_METER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/http/http_options.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

class CallMeter {
 public:
  CallMeter() = default;
  CallMeter(const CallMeter&) = delete;
  CallMeter& operator=(const CallMeter&) = delete;
  ~CallMeter() { Untrack(); }

  // ---- These methods are for the transport. They do nothing before Begin.

  // `service` must last until Close, and `metadata` as long as this object.
  void Begin(HttpService& service, const std::string& method, const RpcMetadata& metadata);
  bool has_begun() const { return service_ != nullptr; }
  // Counts a request, which its service now works on.
  void OnRequest();
  void OnResponse();
  // These correspond to the methods of RpcControl. A lasting call is counted, but is never slow.
  void OnWait() { is_waiting_ = true; }
  void OnWaitEnded(bool has_started) { is_waiting_ = is_waiting_ && !has_started; }
  void OnExecute() { is_executing_ = true; }
  void OnLasting() { Untrack(); }
  void OnRefused(const RpcStatus& status);
  // Counts the result, which remains to be sent.
  void Finish(RpcCode code);
  // Passes the call to HttpCounters::on_closed. A lasting one goes to `on_unmetered` instead, if it has failed.
  void Close(const RpcStatus& status);

  // ---- These methods are for whoever observes HttpCounters.

  // Charges the time since the last sample to the current phase.
  void Sample(int64_t now_micros);
  // Returns true if the call waits for its turn, or did so when it ended.
  bool is_waiting() const { return is_waiting_; }
  std::string_view method() const { return method_; }
  const RpcMetadata& metadata() const { return *metadata_; }
  int64_t begun_micros() const { return begun_micros_; }
  // These return the time up to the last sample, in all and in one phase.
  int64_t micros() const { return sampled_micros_ - begun_micros_; }
  int64_t micros_in(CallPhase phase) const { return phase_micros_[static_cast<size_t>(phase)]; }
  CallPhase longest_phase() const;

 private:
  static constexpr size_t kUntracked = SIZE_MAX;

  CallPhase phase() const;
  void Untrack();

  HttpService* service_ = nullptr;
  HttpCounters::Method* counted_ = nullptr;
  std::string_view method_;
  const RpcMetadata* metadata_ = nullptr;
  size_t position_ = kUntracked;  // This is the call's index in HttpCounters::open.
  int64_t begun_micros_ = 0;
  int64_t sampled_micros_ = 0;
  std::array<int64_t, kCallPhaseNames.size()> phase_micros_{};
  bool is_waiting_ = true;
  bool is_executing_ = false;
  bool is_finished_ = false;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_CALL_METER_H_
