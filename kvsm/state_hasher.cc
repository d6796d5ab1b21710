#include "kvsm/state_hasher.h"

#include <string>

#include "kvsm/znode_reader.h"

namespace lockstep::kvsm {

StateHasher::StateHasher(const std::shared_ptr<Machine>& machine)
    : work_(machine->work()),
      leases_(machine->leases().Freeze()),
      znodes_(ZnodeReader::Open(machine, ZnodeReader::Source::kTree)),
      versions_(machine, machine->revision()) {
  proto::SnapshotHead head;
  machine->SaveHead(head, Auth::Tokens::kOmit);
  head.clear_cluster_version();
  head.clear_is_downgraded();
  hash_.Mix(head.SerializeAsString());
  hash_.Mix(static_cast<uint64_t>(machine->key_count()));
  hash_.Mix(machine->leases().all().size());
  if (const znodes::State* const state = machine->znodes()) {
    const znodes::Statistics statistics = state->statistics();
    for (const int64_t number : {state->zxid(), statistics.nodes, statistics.sessions, statistics.bytes}) {
      hash_.Mix(static_cast<uint64_t>(number));
    }
  }
  summary_ = hash_.value();
}

StateHasher::~StateHasher() = default;

bool StateHasher::Step(const Slice& slice) {
  while (const LeaseTerm* const lease = leases_.Next()) {
    hash_.Mix(static_cast<uint64_t>(lease->id));
    hash_.Mix(static_cast<uint64_t>(lease->ttl_seconds));
    hash_.Mix(static_cast<uint64_t>(lease->deadline_millis));
    work_.Spend(1);
    if (slice.is_over()) return true;
  }
  if (znodes_ != nullptr) {
    const auto mix = [this](std::string_view name, std::string_view value) {
      hash_.Mix(name);
      hash_.Mix(value);
    };
    if (!znodes_->ReadSome(mix, slice.left())) znodes_ = nullptr;
    return true;
  }
  return versions_.Read([&](const VersionView& version, bool is_base) {
    hash_.Add(version, is_base);
    // Charge this read to the state machine's work counter, against which the budget `slice` is measured. The engine's
    // point-in-time view counts its reads only in a separate counter of its own.
    work_.Spend(1);
    work_.SpendBytes(version.key.size() + version.value.size());
    return !slice.is_over();
  });
}

}  // namespace lockstep::kvsm
