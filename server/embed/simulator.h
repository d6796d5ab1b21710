// Simulator adds to runtime::Simulator what the store, its client and `this_process` need in a simulated application
// (extras/programs). Its methods concern the simulated process that calls them.
#ifndef LOCKSTEP_SERVER_EMBED_SIMULATOR_H_
#define LOCKSTEP_SERVER_EMBED_SIMULATOR_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/posix/simulator.h"
#include "server/kv/types.h"

namespace lockstep::server {
class MemberEnvironment;
struct Settings;
}  // namespace lockstep::server

namespace lockstep::kv::internal {

class LocalDisk;

using runtime::Loop;
using runtime::SpanId;

class Simulator : public runtime::Simulator {
 public:
  // Returns null in production. Every ThreadSimulator is a Simulator.
  static Simulator* Current() { return static_cast<Simulator*>(ThreadSimulator::Current()); }

  // Replaces what `settings` have taken from the real computer. `data_dir` is the directory as the user has named it.
  virtual void AdaptSettings(const std::string& data_dir, server::Settings& settings) = 0;
  // Returns the environment of a member that is about to start.
  virtual server::MemberEnvironment& PrepareMember() = 0;
  // Returns the content of the backup files by their paths. All processes see the same files.
  virtual std::map<std::string, std::string>& backups() = 0;

  virtual std::chrono::milliseconds WallTime() = 0;
  virtual uint64_t Random(uint64_t bound) = 0;
  // Lets the process's other threads run.
  virtual void Yield() = 0;
  virtual void LockMutex(const void* mutex) = 0;
  virtual bool TryLockMutex(const void* mutex) = 0;
  virtual void UnlockMutex(const void* mutex) = 0;
  // Returns the process's pointer for the variable `key`. It is null after each start.
  virtual void*& LocalSlot(const void* key) = 0;
  virtual bool WaitForStop(std::chrono::microseconds timeout) = 0;
  virtual void RequestStop() = 0;
  // Ends the process as a crash does, and never returns.
  virtual void Abort(std::string_view why) = 0;
  // Declares that std::abort in the calling thread is deliberate.
  virtual void AllowAbort() = 0;
  virtual LocalDisk& disk() = 0;
  // Replaces a wildcard host and the port 0 in an address at which the process will listen.
  virtual std::string ChooseAddress(const std::string& address) = 0;

  // This is BeginCall for a message to another of the program's processes.
  virtual SpanId BeginMessage(std::string_view label, uint64_t owner) = 0;
  virtual void OnMessageReceived(std::string_view bytes) = 0;
  // Returns for how many microseconds a request is held back, so that later ones can overtake it.
  virtual int64_t DrawRequestDelay() = 0;
  // Returns the same for a message from another process.
  virtual int64_t DrawMessageDelay() = 0;
  virtual SpanId BeginLock(std::string_view name, int64_t token) = 0;
  // Does nothing if the lock's span has ended already.
  virtual void EndLock(SpanId lock, std::string_view why) = 0;

 protected:
  ~Simulator() = default;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_SIMULATOR_H_
