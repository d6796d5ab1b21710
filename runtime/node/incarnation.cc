#include "runtime/node/incarnation.h"

#include <array>
#include <string>

#include "absl/status/status.h"
#include "runtime/group/data_directory.h"
#include "runtime/group/new_cluster.h"
#include "runtime/storage/wal/record.h"
#include "runtime/storage/wal/replay.h"

namespace lockstep::runtime {
namespace {

// A first start creates the log before the file `identity`. Returns the log's node, or kNoNode if there is none yet.
absl::StatusOr<NodeId> FindNodeOfFirstSegment(Files& files) {
  const auto file = files.Open(WriteAheadLogOptions().directory + "/" + SegmentName(1), OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return kNoNode;
  if (!file.ok()) return file.status();
  std::array<char, kSegmentHeaderBytes> bytes{};
  const auto count = (*file)->Read(0, bytes);
  if (!count.ok()) return count.status();
  const auto header = DecodeSegmentHeader({bytes.data(), *count});
  return header.ok() ? header->identity.node : kNoNode;
}

}  // namespace

absl::StatusOr<NodeId> ChooseNodeId(Files& files, Entropy& entropy, const GroupOptions& options) {
  const NodeId given = options.id;
  if (GivenIdOf(given) != given) return given;
  // An interrupted restore may have yet to move its identity into place.
  if (absl::Status status = FinishNewCluster(files); !status.ok()) return status;
  if (!absl::IsNotFound(ReadFounding(files).status())) {
    const auto identity = FindUsedIdentity(files);
    if (!identity.ok()) return identity.status();
    const NodeId recorded = identity->value_or(LogIdentity()).node;
    return GivenIdOf(recorded) == given ? recorded : given;
  }
  if (options.founding.has_value() || options.former.has_value()) return given;
  const absl::StatusOr<NodeId> begun = FindNodeOfFirstSegment(files);
  if (!begun.ok() || GivenIdOf(*begun) == given) return begun;
  const auto drawn = static_cast<uint32_t>(entropy.DrawBetween(1, UINT32_MAX / kGivenIncarnations - 1));
  return NodeId{given.number, drawn * kGivenIncarnations + given.incarnation};
}

}  // namespace lockstep::runtime
