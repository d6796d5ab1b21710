#include "sim/own/state_images.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "sim/full/application.h"
#include "sim/own/quoted.h"

namespace lockstep::sim {
namespace {

constexpr size_t kImageBytesMax = 64 << 20;
constexpr size_t kBytesBefore = 40;
constexpr size_t kBytesAfter = 60;

std::string Excerpt(std::string_view image, size_t difference) {
  const size_t begin = difference - std::min(difference, kBytesBefore);
  const size_t end = std::min(image.size(), difference + kBytesAfter);
  return absl::StrCat(begin == 0 ? "" : "...", Quoted(image.substr(begin, end - begin)),
                      end == image.size() ? "" : "...", " (", image.size(), " bytes)");
}

}  // namespace

uint64_t StateImages::Hash(runtime::StateMachine& machine) {
  // While HashOf waits for a simulated disk read, the simulator may run other nodes. They share this object and may
  // call Hash, which overwrites `copy_`, so this call keeps its own pointer to the buffer.
  const auto image = copy_ = std::make_shared<std::string>();
  const uint64_t hash = HashOf(machine);
  if (images_.contains(hash)) return hash;
  bytes_ += image->size();
  images_.emplace(hash, std::move(*image));
  order_.push_back(hash);
  while (bytes_ > kImageBytesMax && order_.size() > 2) {
    bytes_ -= images_.extract(order_.front()).mapped().size();
    order_.pop_front();
  }
  return hash;
}

std::string StateImages::DescribeDifference(uint64_t here, uint64_t there) const {
  const auto first = images_.find(here), second = images_.find(there);
  if (first == images_.end() || second == images_.end()) {
    return "\nThe other state is no longer in memory. Shrink the trace to see the difference.";
  }
  if (first->second != second->second) return DescribeFirstDifference(first->second, second->second);
  return "\nFreeze yields the same bytes, but the replies that the sessions remember differ.";
}

std::string DescribeFirstDifference(std::string_view here, std::string_view there) {
  const auto at = std::ranges::mismatch(here, there).in1;
  const auto offset = static_cast<size_t>(at - here.begin());
  return absl::StrCat("\nThe bytes of Freeze first differ at offset ", offset, ", in line ",
                      1 + std::count(here.begin(), at, '\n'), ":\n  here:  ", Excerpt(here, offset),
                      "\n  there: ", Excerpt(there, offset));
}

}  // namespace lockstep::sim
