#include "traces/recording_index.h"

#include <algorithm>
#include <fstream>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "traces/frame.h"

namespace lockstep::traces {
namespace {

// Finds the ring files (a recording's rotating files) that are concatenated in `file`, and appends them to `found`.
// Each begins with the format's first line and a valid header.
void Scan(const std::string& file, std::vector<RingFile>& found) {
  const std::string line = FirstLine();
  found.push_back({{file, 0, 0}});
  std::ifstream in(file, std::ios::binary);
  std::string window, chunk(size_t{1} << 16, '\0');
  uint64_t read = 0;
  while (in.read(chunk.data(), static_cast<std::streamsize>(chunk.size())).gcount() > 0) {
    window.erase(0, window.size() - std::min(window.size(), line.size() - 1));
    window.append(chunk, 0, static_cast<size_t>(in.gcount()));
    read += static_cast<uint64_t>(in.gcount());
    for (size_t at = window.find(line); at != std::string::npos; at = window.find(line, at + 1)) {
      constexpr uint64_t kHeaderBytesMax = 4096;
      const uint64_t begin = read - window.size() + at;
      proto::Record record;
      const absl::StatusOr<bool> more =
          RecordingReader::OfPieces({{file, begin, begin + kHeaderBytesMax}}).Next(&record);
      if (!more.ok() || !*more) continue;
      found.back().piece.end = begin;
      if (begin != 0) found.push_back({{file, begin, 0}});
      found.back().header = record.header().recording();
    }
  }
  found.back().piece.end = read;
}

using ClusterKey = std::pair<uint64_t, uint64_t>;  // The key is a cluster id and a group id.

struct Save {
  std::string name;
  std::vector<RingFile> files;
  uint32_t member = 0;  // Holds the member's node number, or 0 if no file header can be read.
  std::set<ClusterKey> clusters;
  bool is_merged = false;
};

bool Intersect(const std::set<ClusterKey>& a, const std::set<ClusterKey>& b) {
  return std::ranges::any_of(a, [&](const ClusterKey& cluster) { return b.contains(cluster); });
}

absl::Status CheckRelated(const std::vector<Save>& saves) {
  const auto first = std::ranges::find_if(saves, [](const Save& save) { return !save.clusters.empty(); });
  if (first == saves.end()) return absl::OkStatus();
  std::set<ClusterKey> related = first->clusters;
  for (size_t known = 0; std::exchange(known, related.size()) != related.size();) {
    for (const Save& save : saves) {
      if (Intersect(save.clusters, related)) related.insert(save.clusters.begin(), save.clusters.end());
    }
  }
  for (const Save& save : saves) {
    if (save.clusters.empty() || Intersect(save.clusters, related)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat(save.name, " and ", first->name, " were recorded by members of different clusters"));
  }
  return absl::OkStatus();
}

// Sorts a recording's rotating files by their start time. If a file was saved more than once, keeps its longest copy.
std::vector<RingFile> WithoutCopies(std::vector<RingFile> files) {
  std::map<std::tuple<int64_t, uint64_t, int64_t>, RingFile> longest;
  for (RingFile& file : files) {
    RingFile& kept =
        longest.try_emplace({file.header.wall_millis(), file.header.file(), file.header.now_micros()}, file)
            .first->second;
    if (file.piece.end - file.piece.begin > kept.piece.end - kept.piece.begin) kept = std::move(file);
  }
  files.clear();
  for (auto& entry : longest) files.push_back(std::move(entry.second));
  return files;
}

}  // namespace

absl::StatusOr<std::vector<RingFile>> ListRingFiles(const std::string& path) {
  const absl::StatusOr<std::vector<std::string>> files = RecordingFiles(path);
  if (!files.ok()) return files.status();
  std::vector<RingFile> found;
  for (const std::string& file : *files) Scan(file, found);
  return found;
}

absl::StatusOr<std::vector<MemberRecording>> MergeRecordings(const std::vector<std::string>& paths) {
  std::vector<Save> saves;
  for (const std::string& path : paths) {
    absl::StatusOr<std::vector<RingFile>> files = ListRingFiles(path);
    if (!files.ok()) return files.status();
    Save save{path, *std::move(files)};
    for (const RingFile& file : save.files) {
      if (!file.header.has_node()) continue;
      save.member = file.header.node().number();
      save.clusters.emplace(file.header.cluster(), file.header.group());
    }
    // A saved recording can overlap two earlier ones that do not overlap each other. So all recordings of the same
    // member and cluster are merged into whichever of them comes first in `saves`.
    size_t into = saves.size();
    saves.push_back(std::move(save));
    for (size_t other = into; other-- > 0;) {
      Save& earlier = saves[other];
      if (earlier.member != saves[into].member || !Intersect(earlier.clusters, saves[into].clusters)) continue;
      absl::StrAppend(&earlier.name, " + ", saves[into].name);
      earlier.files.insert(earlier.files.end(), saves[into].files.begin(), saves[into].files.end());
      earlier.clusters.merge(saves[into].clusters);
      earlier.is_merged = true;
      saves.erase(saves.begin() + static_cast<ptrdiff_t>(std::exchange(into, other)));
    }
  }
  if (absl::Status status = CheckRelated(saves); !status.ok()) return status;
  std::vector<MemberRecording> members;
  for (Save& save : saves) {
    members.push_back({save.name});
    if (save.is_merged) save.files = WithoutCopies(std::move(save.files));
    for (RingFile& file : save.files) members.back().pieces.push_back(std::move(file.piece));
  }
  return members;
}

}  // namespace lockstep::traces
