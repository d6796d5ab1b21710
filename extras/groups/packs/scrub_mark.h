// ScrubMark keeps the position of the scrub across restarts, as the name of an empty file (FORMAT.md). It is never
// synced, because an old mark only repeats some work. All methods block, and only one may run at a time.
#ifndef LOCKSTEP_EXTRAS_GROUPS_PACKS_SCRUB_MARK_H_
#define LOCKSTEP_EXTRAS_GROUPS_PACKS_SCRUB_MARK_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "extras/groups/packs/pack_format.h"
#include "runtime/files.h"

namespace lockstep::runtime::packs {

struct ScrubPosition {
  PackId pack;
  uint64_t offset = 0;
};

class ScrubMark {
 public:
  // `files` must outlive this object.
  ScrubMark(Files& files, std::string directory) : files_(files), directory_(std::move(directory)) {}

  // Returns the position of an unfinished pass, if there is one.
  std::optional<ScrubPosition> Load();
  // Records `position`, or that no pass is unfinished. The next call makes up for a failure.
  void Save(const std::optional<ScrubPosition>& position);

 private:
  Files& files_;
  const std::string directory_;
  std::string path_;  // The path is empty if there is no mark.
};

}  // namespace lockstep::runtime::packs

#endif  // LOCKSTEP_EXTRAS_GROUPS_PACKS_SCRUB_MARK_H_
