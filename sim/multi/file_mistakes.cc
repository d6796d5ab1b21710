#include "sim/multi/file_mistakes.h"

#include <algorithm>
#include <string>

#include "runtime/storage/shared_log/format.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {
namespace {

namespace shared_log = runtime::shared_log;

// Returns true if the log's files at `path` can be taken from `source` without the log passing for an intact one.
bool IsLogDamageVisible(const Host& host, const runtime::MemoryDisk& source, const std::string& path) {
  const std::vector<std::string> files = FilesAt(source, path);
  // After a failed write, no segment records that the next one exists.
  if (files.empty()) return !host.has_had_io_error() || host.disk().IsDirectory(path);
  // An unused segment names no owner.
  return std::ranges::any_of(files, [&](const std::string& file) {
    const auto header = shared_log::DecodeFileHeader(source.Content(file));
    return header.ok() && header->process != host.id() &&
           header->segment ==
               shared_log::NumberInFileName(file.substr(file.rfind('/') + 1), shared_log::kSegmentPrefix);
  });
}

}  // namespace

std::optional<Damage> DrawDamage(Context& context, Fault fault, Host& host, const runtime::MemoryDisk* source) {
  runtime::MemoryDisk& disk = host.disk();
  if (fault == Fault::kTruncatedFile) return Damage::Truncate(context, DrawFile(context, disk.Paths()), disk);
  const runtime::MemoryDisk nothing;
  if (source == nullptr) source = &nothing;
  const bool adds = !source->Paths().empty() && context.world.choices.Below(2) != 0;
  const std::string path = DrawPath(context, (adds ? *source : disk).Paths(), context.tuning.has_data_disk ? 0 : 1);
  if (Overlap(path, kSharedLogPath) && !IsLogDamageVisible(host, *source, path)) return std::nullopt;
  return Damage::CopyFrom(context, fault, path, disk, *source);
}

}  // namespace lockstep::sim::multi
