#include "extras/adapters/node_processes.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim::adapter {

NodeProcesses::NodeProcesses(Adapter& adapter, NewProcesses wanted)
    : adapter_(adapter),
      wanted_(adapter.reuses_processes() ? wanted : NewProcesses::kForEachBoot),
      is_shared_(adapter.greeting().Has(Feature::kOneProcess) && wanted_ != NewProcesses::kForEachBoot) {}

// The adapter hands out the last process first, so this order gives each node of the next run another process. A
// repetition then shows what depends on the process, such as the seed of a hash function, without starting one.
NodeProcesses::~NodeProcesses() {
  for (size_t i = children_.size(); i > 0; --i) {
    std::unique_ptr<Child>& child = children_[i % children_.size()];
    if (child != nullptr) adapter_.Release(std::move(child));
  }
}

NodeProcesses::Response NodeProcesses::Exchange(uint32_t node, std::string_view input) {
  std::unique_ptr<Child>& child = ChildOf(node);
  if (child == nullptr) {
    absl::StatusOr<std::unique_ptr<Child>> taken = adapter_.Take(/*is_new=*/wanted_ != NewProcesses::kOnlyIfNeeded);
    if (!taken.ok()) return {taken.status()};
    child = *std::move(taken);
  }
  std::string addressed;
  if (adapter_.greeting().Has(Feature::kOneProcess)) input = addressed = absl::StrCat(node, " ").append(input);
  absl::Status status = child->Exchange(input, kStatusWord).status();
  return {std::move(status), child->output()};
}

void NodeProcesses::Stop(uint32_t node) {
  std::unique_ptr<Child>& child = ChildOf(node);
  if (wanted_ == NewProcesses::kForEachBoot) child.reset();
  if (child != nullptr && !is_shared_) child->ForgetErrors();
}

std::string NodeProcesses::Abandon(uint32_t node) {
  const std::unique_ptr<Child> child = std::move(ChildOf(node));
  return child == nullptr ? "" : child->errors();
}

}  // namespace lockstep::sim::adapter
