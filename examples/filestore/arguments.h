// Arguments splits a command line into flags ("--name" or "--name=value") and positional arguments. Everything after
// "--" is positional.
#ifndef LOCKSTEP_EXAMPLES_FILESTORE_ARGUMENTS_H_
#define LOCKSTEP_EXAMPLES_FILESTORE_ARGUMENTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lockstep/client.h"

namespace filestore {

class Arguments {
 public:
  Arguments(int argc, char** argv) {
    bool flags_ended = false;
    for (const std::string& word : std::vector<std::string>(argv + 1, argv + argc)) {
      if (flags_ended || !word.starts_with("--")) {
        positional_.push_back(word);
      } else if (word == "--") {
        flags_ended = true;
      } else {
        const std::pair<std::string, std::string> flag = absl::StrSplit(word, absl::MaxSplits('=', 1));
        flags_[flag.first] = flag.second;
      }
    }
  }

  const std::vector<std::string>& positional() const { return positional_; }

  // These methods return the value of a flag and mark the flag as consumed.
  std::optional<std::string> Text(const std::string& name) {
    const auto flag = flags_.extract(name);
    return flag.empty() ? std::nullopt : std::optional(flag.mapped());
  }
  uint64_t Number(const std::string& name, uint64_t fallback, uint64_t min = 0, uint64_t max = UINT64_MAX) {
    const std::optional<std::string> text = Text(name);
    uint64_t number = fallback;
    if (!text.has_value() || (absl::SimpleAtoi(*text, &number) && number >= min && number <= max)) return number;
    status_.Update(absl::InvalidArgumentError(absl::StrCat(name, " needs a number from ", min, " to ", max)));
    return fallback;
  }

  // Returns the files of the certificate `name` in the directory that --tls names, if that flag is given.
  std::optional<lockstep::TlsFiles> Tls(const std::string& name) {
    const std::optional<std::string> directory = Text("--tls");
    if (!directory.has_value()) return std::nullopt;
    return lockstep::TlsFiles{*directory + "/" + name + ".pem", *directory + "/" + name + ".key",
                              *directory + "/ca.pem"};
  }

  // Returns an error if a number was invalid, or if a flag has not been consumed.
  absl::Status Check() const {
    if (flags_.empty()) return status_;
    return absl::InvalidArgumentError("unexpected flag " + absl::CEscape(flags_.begin()->first));
  }

 private:
  std::vector<std::string> positional_;
  std::map<std::string, std::string> flags_;
  absl::Status status_;
};

}  // namespace filestore

#endif  // LOCKSTEP_EXAMPLES_FILESTORE_ARGUMENTS_H_
