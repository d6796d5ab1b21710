// Retired keeps the files of an on-disk state open after a restore has replaced it, for as long as they have readers.
//
// Closing them is slow, so it happens in the background, together with the next sync of the current state.
#ifndef LOCKSTEP_RUNTIME_MACHINE_RETIRED_H_
#define LOCKSTEP_RUNTIME_MACHINE_RETIRED_H_

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"

namespace lockstep::runtime {

template <typename Files>
class Retired {
 public:
  void Add(std::shared_ptr<Files> files) { all_.push_back(std::move(files)); }

  // Returns a background task that closes the files that no longer have readers, and then runs `sync`.
  std::function<absl::Status()> CloseWith(std::function<absl::Status()> sync) {
    // The std::function returned below may be copied. Its copies share this list through a pointer, so that the copy
    // that runs can clear the list and no other copy keeps the files open.
    const auto free = std::make_shared<std::vector<std::shared_ptr<Files>>>();
    std::erase_if(all_, [&free](std::shared_ptr<Files>& files) {
      if (files.use_count() > 1) return false;
      free->push_back(std::move(files));
      return true;
    });
    return [free, sync = std::move(sync)] {
      free->clear();
      return sync();
    };
  }

 private:
  std::vector<std::shared_ptr<Files>> all_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_RETIRED_H_
