#include "sim/member/damage.h"

#include <utility>
#include <vector>

#include "sim/member/command_line.h"
#include "sim/process/directories.h"

namespace lockstep::sim::member {
namespace {

using runtime::MemoryDisk;

// Returns one of the three parts of a data directory at random: member.json, member/ or keys/.
std::string DrawPart(Context& context) {
  return kDataDirectory + context.Pick<std::string>({"/member.json", "/member", "/keys"});
}

// Returns any file or directory within the data directory.
std::string DrawPath(Context& context, const MemoryDisk& disk) {
  std::string path = context.Pick(FilesAt(disk, kDataDirectory));
  while (path.find('/') != path.rfind('/') && context.world.choices.Below(3) == 2) path.erase(path.rfind('/'));
  return path;
}

}  // namespace

Damage::Damage(Fault fault, std::string path, const MemoryDisk& disk) : fault_(fault), path_(std::move(path)) {
  Copy(disk, original_, path_);
}

std::optional<Damage> Damage::RemoveFile(Context& context, MemoryDisk& disk) {
  const std::string path = DrawPath(context, disk);
  Damage damage(Fault::kLostFile, path, disk);
  Erase(disk, path);
  return damage;
}

std::optional<Damage> Damage::TruncateFile(Context& context, MemoryDisk& disk) {
  const std::string path = context.Pick(FilesAt(disk, kDataDirectory));
  const std::string content = disk.Content(path);
  if (content.empty()) return std::nullopt;
  Damage damage(Fault::kTruncatedFile, path, disk);
  Choices& choices = context.world.choices;
  SyncAll(disk);
  disk.SetContent(path, content.substr(0, choices.Below(3) == 0 ? 0 : choices.Below(content.size())));
  return damage;
}

std::optional<Damage> Damage::MixIn(Context& context, MemoryDisk& disk, const MemoryDisk& foreign) {
  const std::string path = DrawPart(context);
  if (FilesAt(foreign, path).empty()) return std::nullopt;
  Damage damage = Replace(path, disk, foreign);
  damage.must_be_refused_ = true;
  return damage;
}

Damage Damage::TakeFromPeer(Context& context, MemoryDisk& disk, const MemoryDisk& peer) {
  return Replace(DrawPath(context, peer), disk, peer);
}

Damage Damage::Replace(const std::string& path, MemoryDisk& disk, const MemoryDisk& source) {
  Damage damage(Fault::kForeignCopy, path, disk);
  Erase(disk, path);
  Copy(source, disk, path);
  return damage;
}

void Damage::Undo(MemoryDisk& disk) const {
  if (fault_ == Fault::kForeignCopy) Erase(disk, path_);
  Copy(original_, disk, path_);
}

}  // namespace lockstep::sim::member
