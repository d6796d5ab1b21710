// KernelFaults decides, pseudorandomly from a seed, which system calls fail during one test run.
//
// Calls arrive from several threads in a nondeterministic order. Each decision therefore depends only on the seed, the
// call's name, its file, and how often that call has been made.
#ifndef LOCKSTEP_TESTS_RUNTIME_KERNEL_KERNEL_FAULTS_H_
#define LOCKSTEP_TESTS_RUNTIME_KERNEL_KERNEL_FAULTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/posix/faulty_calls.h"
#include "sim/choices.h"

namespace lockstep::tests {

// A CallFault describes one kind of system call fault.
struct CallFault {
  std::set<std::string, std::less<>> calls;
  std::vector<int> errors;  // Lists the possible errno values. If it is empty, the call completes partially.
  uint32_t ppm = 0;         // Gives the probability of the fault, in parts per million.
  uint32_t in_a_row = 1;    // One decision to fail or succeed applies to this many consecutive calls.
};

class KernelFaults {
 public:
  // Enables one to three faults, chosen at random from `known`. Each occurs with the probability in its `ppm` field.
  KernelFaults(uint64_t seed, const std::vector<CallFault>& known);

  runtime::Fault operator()(std::string_view call, const std::string& path);
  // Turns fault injection on or off.
  void Switch(bool on);
  uint64_t struck() const;

 private:
  const uint64_t seed_;
  std::vector<CallFault> faults_;
  mutable std::mutex mutex_;
  std::map<std::string, uint64_t> counts_;
  bool on_ = true;
  uint64_t struck_ = 0;
};

}  // namespace lockstep::tests

#endif  // LOCKSTEP_TESTS_RUNTIME_KERNEL_KERNEL_FAULTS_H_
