#include "sim/process/damage.h"

#include <algorithm>
#include <utility>

#include "sim/process/directories.h"

namespace lockstep::sim {

std::string DrawPath(StackContext& context, const std::vector<std::string>& files, int depth_min) {
  std::string path = context.Pick(files);
  while (std::ranges::count(path, '/') > depth_min && context.world.choices.Below(3) == 2) path.erase(path.rfind('/'));
  return path;
}

bool Overlap(const std::string& a, const std::string& b) {
  return a == b || a.starts_with(b + "/") || b.starts_with(a + "/");
}

Damage::Damage(Fault fault, std::string path, runtime::MemoryDisk& disk, const runtime::MemoryDisk& source)
    : fault_(fault), path_(std::move(path)), misplaced_(FilesAt(source, path_)) {
  Copy(disk, original_, path_);
  Erase(disk, path_);
  Copy(source, disk, path_);
}

Damage Damage::Truncate(StackContext& context, const std::string& path, runtime::MemoryDisk& disk) {
  Choices& choices = context.world.choices;
  std::string content = disk.Content(path);
  content.resize(content.empty() || choices.Below(3) == 0 ? 0 : choices.Below(content.size()));
  runtime::MemoryDisk source;
  Copy(disk, source, path);
  source.SetContent(path, content);
  return {Fault::kTruncatedFile, path, disk, source};
}

void Damage::Undo(runtime::MemoryDisk& disk) const {
  for (const std::string& file : misplaced_) {
    if (std::ranges::none_of(adopted_, [&file](const std::string& directory) { return Overlap(file, directory); })) {
      Erase(disk, file);
    }
  }
  Copy(original_, disk, path_);
}

}  // namespace lockstep::sim
