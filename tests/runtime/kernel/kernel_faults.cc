#include "tests/runtime/kernel/kernel_faults.h"

#include "base/crc32c.h"

namespace lockstep::tests {

KernelFaults::KernelFaults(uint64_t seed, const std::vector<CallFault>& known) : seed_(seed) {
  sim::Choices choices = sim::Choices::Seeded(seed);
  const uint64_t count = 1 + choices.Below(3);
  for (uint64_t i = 0; i < count; ++i) faults_.push_back(known[choices.Below(known.size())]);
}

runtime::Fault KernelFaults::operator()(std::string_view call, const std::string& path) {
  const std::lock_guard lock(mutex_);
  if (!on_) return {};
  const std::string place = std::string(call) + " " + path.substr(path.rfind('/') + 1);
  const uint64_t count = counts_[place]++;
  const uint64_t where = Crc32c(place);
  for (size_t i = 0; i < faults_.size(); ++i) {
    const CallFault& fault = faults_[i];
    if (!fault.calls.contains(call)) continue;
    const uint64_t group = count / fault.in_a_row;
    sim::Choices choices = sim::Choices::Seeded(seed_ + (where << 32) + (group << 8) + i);
    if (!choices.Chance(fault.ppm)) continue;
    ++struck_;
    if (!fault.errors.empty()) return {.error = fault.errors[choices.Below(fault.errors.size())]};
    return {.bytes_max = 1 + choices.Below(5000)};
  }
  return {};
}

void KernelFaults::Switch(bool on) {
  const std::lock_guard lock(mutex_);
  on_ = on;
}

uint64_t KernelFaults::struck() const {
  const std::lock_guard lock(mutex_);
  return struck_;
}

}  // namespace lockstep::tests
