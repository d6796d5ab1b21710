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

using FileKey = std::tuple<int64_t, uint64_t, int64_t>;
FileKey KeyOf(const RingFile& file) {
  return {file.header.wall_millis(), file.header.file(), file.header.now_micros()};
}

// Returns true if `a` was probably begun before `b`. A wall clock can be set back, a monotonic clock starts again at a
// reboot, and the numbers repeat on an older copy of a data directory, so the majority of the three decides.
bool IsOlder(const proto::Recording& a, const proto::Recording& b) {
  if (a.node().incarnation() != b.node().incarnation()) return a.node().incarnation() < b.node().incarnation();
  if (a.file() == b.file() || (a.file() < b.file()) != (a.now_micros() < b.now_micros()))
    return a.wall_millis() < b.wall_millis();
  return a.file() < b.file();
}

// Merges two saves of one member, and keeps the order within each.
std::vector<RingFile> Interleave(const std::vector<RingFile>& a, const std::vector<RingFile>& b) {
  std::vector<RingFile> merged;
  auto x = a.begin(), y = b.begin();
  while (x != a.end() && y != b.end()) {
    if (KeyOf(*x) == KeyOf(*y)) {
      merged.insert(merged.end(), {*x++, *y++});
      continue;
    }
    // A file that the other save has further on waits for that place.
    const bool x_waits = std::ranges::find(y, b.end(), KeyOf(*x), KeyOf) != b.end();
    const bool y_waits = std::ranges::find(x, a.end(), KeyOf(*y), KeyOf) != a.end();
    merged.push_back((x_waits != y_waits ? y_waits : !IsOlder(y->header, x->header)) ? *x++ : *y++);
  }
  merged.insert(merged.end(), x, a.end());
  merged.insert(merged.end(), y, b.end());
  return merged;
}

bool HoldsOnlyNote(const RingFile& file) {
  RecordingReader reader = RecordingReader::OfPieces({file.piece});
  proto::Record record;
  return reader.Next(&record).value_or(false) && reader.Next(&record).value_or(false) && record.has_note();
}

// Returns `files` with only the longest copy of each, at the place of the first.
std::vector<RingFile> WithoutCopies(std::vector<RingFile> files) {
  std::map<FileKey, size_t> places;
  std::vector<RingFile> kept;
  for (RingFile& file : files) {
    const auto [place, is_new] = places.try_emplace(KeyOf(file), kept.size());
    if (is_new || !file.header.has_node()) {
      kept.push_back(std::move(file));
      continue;
    }
    const RecordingPiece& known = kept[place->second].piece;
    if (file.piece.end - file.piece.begin > known.end - known.begin) kept[place->second] = std::move(file);
  }
  return kept;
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
      earlier.files = Interleave(earlier.files, saves[into].files);
      earlier.clusters.merge(saves[into].clusters);
      earlier.is_merged = true;
      saves.erase(saves.begin() + static_cast<ptrdiff_t>(std::exchange(into, other)));
    }
  }
  if (absl::Status status = CheckRelated(saves); !status.ok()) return status;
  std::vector<MemberRecording> members;
  for (Save& save : saves) {
    members.push_back({save.name});
    // `recording save` may end a copy with a note, under a second header of the last file.
    const size_t count = save.files.size();
    const bool has_note = !save.is_merged && count >= 2 &&
                          KeyOf(save.files[count - 1]) == KeyOf(save.files[count - 2]) &&
                          HoldsOnlyNote(save.files.back());
    const RingFile last = save.files.back();
    save.files = WithoutCopies(std::move(save.files));
    if (has_note) save.files.push_back(last);
    for (RingFile& file : save.files) members.back().pieces.push_back(std::move(file.piece));
  }
  return members;
}

}  // namespace lockstep::traces
