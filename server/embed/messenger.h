// A Messenger carries messages between the processes of one program: over TCP in production, and over the simulated
// links in the simulator (lockstep/sim_kv.h). It has neither encryption nor authentication.
//
// A message arrives whole, and at most once. Those from one messenger to one address keep their order while their
// connection lasts. If it breaks, some are lost, and older ones may still arrive after newer ones.
//
// Any thread may call any method.
#ifndef LOCKSTEP_SERVER_EMBED_MESSENGER_H_
#define LOCKSTEP_SERVER_EMBED_MESSENGER_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/posix/thread_primitives.h"
#include "server/kv/result.h"

namespace lockstep::kv::this_process {

class Message {
 public:
  const std::string& bytes() const { return bytes_; }
  // Answers a Call, now or later. The reply may be lost. For a message from Send, it does nothing.
  // Errors: InvalidArgument if `bytes` is too long.
  absl::Status Reply(const std::string& bytes) const;

 private:
  friend class Messenger;
  std::string bytes_;
  std::function<void(const std::string&)> reply_;
};

class Messenger {
 public:
  static constexpr size_t kMessageBytesMax = 4 << 20;

  // Returns a messenger that also receives at `address`, which is "host:port". With the port 0, a free one is chosen.
  static absl::StatusOr<std::unique_ptr<Messenger>> Listen(const std::string& address);
  // Returns a messenger that only sends and calls.
  static absl::StatusOr<std::unique_ptr<Messenger>> Create();
  // Waits up to two seconds for unsent messages. Requires: no other thread is in a method.
  ~Messenger();

  // Returns where the messenger listens.
  const std::string& address() const;

  // Waits until a messenger answers at `address`. Send and Call connect by themselves.
  absl::Status Connect(const std::string& address, std::chrono::duration<double> timeout);
  // Queues a message, and does not wait for the network.
  // Errors: InvalidArgument if it is too long; ResourceExhausted if 16 MiB are queued for that address.
  absl::Status Send(const std::string& address, const std::string& bytes);
  // Sends a message, and waits for its reply. After an error, the outcome says whether it can have arrived.
  // Errors: those of Send; DeadlineExceeded; Unavailable if the connection fails, or the other process stands still for
  // five seconds.
  Result<std::string> Call(const std::string& address, const std::string& bytes, std::chrono::duration<double> timeout);
  // Returns the next message, or nothing after `timeout`. While 16 MiB wait here, the rest waits at the senders.
  std::optional<Message> Receive(std::chrono::duration<double> timeout);

 private:
  class Shared;
  static absl::StatusOr<std::unique_ptr<Messenger>> Start(const std::optional<std::string>& address);
  Messenger();

  const std::shared_ptr<Shared> shared_;
  runtime::threading::Thread thread_;
};

}  // namespace lockstep::kv::this_process

#endif  // LOCKSTEP_SERVER_EMBED_MESSENGER_H_
