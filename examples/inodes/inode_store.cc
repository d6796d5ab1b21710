#include "examples/inodes/inode_store.h"

#include <charconv>

#include "absl/strings/str_cat.h"

namespace inodes {
namespace {

constexpr size_t kPieceBytes = 1 << 20;

// Removes a number and the space after it from the front of `line`.
uint64_t TakeNumber(std::string_view& line) {
  uint64_t number = 0;
  const char* const end = line.data() + line.size();
  const char* const behind = std::from_chars(line.data(), end, number).ptr;
  line.remove_prefix(static_cast<size_t>(behind - line.data()) + (behind != end ? 1 : 0));
  return number;
}

}  // namespace

void AppendLine(InodeId parent, std::string_view name, const Entry& entry, std::string& to) {
  absl::StrAppend(&to, parent, " ", entry.id, entry.is_directory ? " 1 " : " 0 ");
  to.append(name).push_back('\n');
}

absl::Status ReadLines(lockstep::SnapshotSource& source, const std::function<void(InodeId last_id)>& begin,
                       const AddLine& add) {
  const absl::Status damaged = absl::DataLossError("the snapshot is malformed");
  std::string bytes;
  InodeId last_id = 0;
  while (true) {
    const auto piece = source.Read(kPieceBytes);
    if (!piece.ok()) return piece.status();
    if (piece->empty()) return bytes.empty() && last_id != 0 ? absl::OkStatus() : damaged;
    bytes += *piece;
    std::string_view rest = bytes;
    for (size_t end = rest.find('\n'); end != std::string_view::npos; end = rest.find('\n')) {
      std::string_view line = rest.substr(0, end);
      rest.remove_prefix(end + 1);
      if (last_id == 0) {
        last_id = TakeNumber(line);
        if (last_id < kRoot) return damaged;
        begin(last_id);
        continue;
      }
      const InodeId parent = TakeNumber(line);
      Entry entry{TakeNumber(line)};
      entry.is_directory = TakeNumber(line) != 0;
      if (entry.id <= kRoot || entry.id > last_id || !add(parent, line, entry)) return damaged;
    }
    bytes.erase(0, bytes.size() - rest.size());
  }
}

}  // namespace inodes
