// SessionCodec encodes operations for a state machine that is wrapped in a SessionMachine.
#ifndef LOCKSTEP_SIM_FULL_SESSION_CODEC_H_
#define LOCKSTEP_SIM_FULL_SESSION_CODEC_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/full/application.h"

namespace lockstep::sim {

class SessionCodec : public OperationCodec {
 public:
  // Sessions expire after `ttl_millis` without a command.
  explicit SessionCodec(int64_t ttl_millis) : ttl_millis_(ttl_millis) {}

  std::string EncodeOpenSession(int64_t wall_millis) override;
  std::string EncodeCommand(Payload payload, uint64_t session, int64_t wall_millis) override;
  Meaning DecodeOpenSession(std::string_view reply) override;
  Meaning DecodeReply(Payload payload, std::string_view reply) override;

 protected:
  // Returns the operation's sequence number in its client's session.
  virtual uint64_t SequenceOf(Payload payload) const = 0;

 private:
  const int64_t ttl_millis_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_SESSION_CODEC_H_
