// Counts the records and fields that a reader leaves out, so that the verdict can list them.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_IGNORED_INPUT_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_IGNORED_INPUT_H_

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::linearizability::format {

class IgnoredInput {
 public:
  // Counts one occurrence of the description `what`. To bound memory, all descriptions after the first few dozen share
  // one count.
  void Add(std::string_view what);

  // Returns one phrase for each description, such as `field "shard" (12 times)`.
  std::vector<std::string> Phrases() const;

 private:
  std::map<std::string, size_t, std::less<>> counts_;
};

// Returns `text` in quotes, shortened and with control characters replaced, for use in a one-line message.
std::string Quoted(std::string_view text);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_IGNORED_INPUT_H_
