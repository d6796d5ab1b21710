// Simulator replaces the operating system for nodes and clients in a simulated application (extras/programs). Its
// methods concern the simulated process that calls them. server/embed/simulator.h adds what only the store needs.
#ifndef LOCKSTEP_RUNTIME_POSIX_SIMULATOR_H_
#define LOCKSTEP_RUNTIME_POSIX_SIMULATOR_H_

#include <any>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/posix/loop.h"
#include "runtime/posix/thread_primitives.h"

namespace lockstep {
enum class Outcome : uint8_t;
}  // namespace lockstep

namespace lockstep::runtime {

struct GroupParts;
struct NodeOptions;

// A SpanId names a call or a held lock in the picture of a run. The id 0 names none.
using SpanId = uint64_t;

// A ProgramLoop does the work of an EventLoop in a simulated process. Its tasks run on the thread that calls Run, so
// the program's code in them may wait.
class ProgramLoop : public Loop {
 public:
  // These two create the directory if it is missing. Their results must not outlive the loop.
  virtual absl::StatusOr<std::unique_ptr<Files>> OpenDirectory(const std::string& path) = 0;
  virtual absl::StatusOr<std::shared_ptr<void>> LockDirectory(const std::string& path) = 0;
  // Returns true if `path` is a file, or a directory that is not empty.
  virtual bool HasContent(const std::string& path) = 0;
};

// A NodeWatch accompanies one node from the beginning of its start, and outlives its Group.
class NodeWatch {
 public:
  virtual ~NodeWatch() = default;
  // Inserts the checks of the node's Raft steps. `options` has the id that the node has drawn.
  virtual void Attach(const NodeOptions& options, GroupParts& parts) = 0;
  virtual void EndStartup(const absl::Status& result) = 0;
};

class Simulator : public threading::ThreadSimulator {
 public:
  // Returns null in production. Every ThreadSimulator is a Simulator.
  static Simulator* Current() { return static_cast<Simulator*>(ThreadSimulator::Current()); }

  // Returns a loop for the calling thread whose tasks never wait.
  virtual std::unique_ptr<Loop> MakeLoop() = 0;
  virtual std::unique_ptr<ProgramLoop> MakeProgramLoop(const EventLoop& owner) = 0;
  // Lowers the size limits in `options`, so that a short run meets them, and begins the faults of a start.
  virtual std::unique_ptr<NodeWatch> PrepareNode(NodeOptions& options) = 0;

  // Returns a number that differs for each start of each process.
  virtual uint64_t ProcessId() const = 0;
  // Fails the run because of what the process does. `what` continues a sentence that begins with its name.
  virtual void ReportMisuse(const std::string& what) = 0;
  // Fails the run because the simulator lacks `feature`, and returns the same as an error. `remedy` is a sentence.
  virtual absl::Status RefuseFeature(std::string_view feature, std::string_view remedy) = 0;
  virtual uint64_t DrawEntropy() = 0;
  virtual void Log(std::string_view line) = 0;
  // Returns the calling thread's value of the variable `key`. It is empty at first.
  virtual std::any& ThreadSlot(const void* key) = 0;

  // Before a call begins, other threads may run, and the process may pause or crash. `owner` is the process that has
  // created the client.
  virtual SpanId BeginCall(std::string_view label, uint64_t owner) = 0;
  virtual void EndCall(SpanId call, Outcome outcome, std::string_view result) = 0;

 protected:
  ~Simulator() = default;
};

// Returns the thread_local `variable`, or in the simulator the calling thread's own one, which begins as T().
template <typename T>
T& OfThisThread(T& variable) {
  Simulator* const simulator = Simulator::Current();
  if (simulator == nullptr) return variable;
  std::any& slot = simulator->ThreadSlot(&variable);
  return slot.has_value() ? std::any_cast<T&>(slot) : slot.emplace<T>();
}

// These two show a request to a node or a client in the picture of a run. In production the first returns 0, for which
// the second does nothing.
SpanId BeginRequest(std::string_view verb, std::string_view argument);
void EndRequest(SpanId request, Outcome outcome, const absl::Status& why, std::string_view reply);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_SIMULATOR_H_
