#include "sim/process/damage.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "sim/process/directories.h"

namespace lockstep::sim {
namespace {

Damage Overwrite(Fault fault, const std::string& path, const std::string& content, runtime::MemoryDisk& disk) {
  runtime::MemoryDisk source;
  Copy(disk, source, path);
  source.SetContent(path, content);
  return {fault, path, disk, source};
}

}  // namespace

std::string DrawFile(StackContext& context, const std::vector<std::string>& files) {
  if (context.world.choices.Below(2) == 0) return context.Pick(files);
  // Files of one kind differ only in the digits of their names, and the newest has the highest.
  std::map<std::string, std::string> newest;
  for (const std::string& file : files) {
    std::string name = file.substr(file.rfind('/') + 1);
    if (std::erase_if(name, absl::ascii_isdigit) == 0) continue;
    std::erase_if(name, absl::ascii_isxdigit);
    newest[name] = std::max(newest[name], file);
  }
  std::vector<std::string> candidates;
  candidates.reserve(newest.size());
  for (const auto& [kind, file] : newest) candidates.push_back(file);
  return context.Pick(candidates.empty() ? files : candidates);
}

std::string DrawPath(StackContext& context, const std::vector<std::string>& files, int depth_min) {
  std::string path = DrawFile(context, files);
  const uint32_t parent_ppm = context.Pick<uint32_t>({250'000, 750'000});
  while (std::ranges::count(path, '/') > depth_min && context.world.choices.Chance(parent_ppm))
    path.erase(path.rfind('/'));
  return path;
}

bool Overlap(const std::string& a, const std::string& b) {
  return a == b || a.starts_with(b + "/") || b.starts_with(a + "/");
}

Damage::Damage(Fault fault, std::string path, runtime::MemoryDisk& disk, const runtime::MemoryDisk& source)
    : fault_(fault), path_(std::move(path)), misplaced_(FilesAt(source, path_)) {
  // The directories that are created above the path are misplaced too.
  for (std::string above = path_; !misplaced_.empty() && above.contains('/');) {
    above.erase(above.rfind('/'));
    if (!disk.IsDirectory(above)) misplaced_.push_back(above);
  }
  Copy(disk, original_, path_);
  Erase(disk, path_);
  Copy(source, disk, path_);
}

Damage Damage::CopyFrom(StackContext& context, Fault fault, const std::string& path, runtime::MemoryDisk& disk,
                        const runtime::MemoryDisk& source) {
  Damage damage(fault, path, disk, source);
  if (!damage.misplaced_.empty() && context.world.choices.Below(3) == 2) {
    Copy(damage.original_, disk, path);
    Copy(source, disk, path);
  }
  return damage;
}

Damage Damage::Truncate(StackContext& context, const std::string& path, runtime::MemoryDisk& disk) {
  Choices& choices = context.world.choices;
  std::string content = disk.Content(path);
  content.resize(content.empty() || choices.Below(3) == 0 ? 0 : choices.Below(content.size()));
  return Overwrite(Fault::kTruncatedFile, path, content, disk);
}

std::optional<Damage> Damage::Flip(StackContext& context, const std::string& path, runtime::MemoryDisk& disk) {
  Choices& choices = context.world.choices;
  std::string content = disk.Content(path);
  const size_t last = content.find_last_not_of('\0');
  if (last == std::string::npos) return std::nullopt;
  const uint64_t offset = choices.Below(last + 1);
  content[offset] = static_cast<char>(content[offset] ^ 1 << choices.Below(8));
  context.Log(0, absl::StrCat("a bit of ", path, " flips at offset ", offset));
  return Overwrite(Fault::kDamagedBlock, path, content, disk);
}

void Damage::Undo(runtime::MemoryDisk& disk) const {
  for (const std::string& file : misplaced_) {
    if (disk.IsDirectory(file) && !FilesAt(disk, file).empty()) continue;
    if (std::ranges::none_of(adopted_, [&file](const std::string& directory) { return Overlap(file, directory); })) {
      Erase(disk, file);
    }
  }
  Copy(original_, disk, path_);
}

}  // namespace lockstep::sim
