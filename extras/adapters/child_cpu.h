// A run and its children take turns, so they need only one CPU. Keeping them on it saves a third of a step's time.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_CHILD_CPU_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_CHILD_CPU_H_

#include <sched.h>

namespace lockstep::sim::adapter {

// While a SharedCpu exists, its thread and the processes that it starts run on a CPU that no other SharedCpu has. If
// there is no such CPU, it does nothing.
class SharedCpu {
 public:
  SharedCpu();
  ~SharedCpu();
  SharedCpu(const SharedCpu&) = delete;
  SharedCpu& operator=(const SharedCpu&) = delete;

  // Returns the CPU of this thread's SharedCpu, or -1.
  static int Current();
  // Lets the process `pid` and its descendants run where this thread runs. A failure only makes them slower.
  static void Attract(int pid);

 private:
  cpu_set_t allowed_ = {};
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_CHILD_CPU_H_
