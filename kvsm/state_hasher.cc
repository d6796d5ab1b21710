#include "kvsm/state_hasher.h"

#include <string>

#include "kvsm/znode_host.h"

namespace lockstep::kvsm {

StateHasher::StateHasher(const std::shared_ptr<Machine>& machine)
    : work_(machine->work()), leases_(machine->leases().Freeze()), versions_(machine, machine->revision()) {
  proto::SnapshotHead head;
  machine->SaveHead(head, Auth::Tokens::kOmit);
  head.clear_cluster_version();
  head.clear_is_downgraded();
  hash_.Mix(head.SerializeAsString());
  hash_.Mix(static_cast<uint64_t>(machine->key_count()));
  hash_.Mix(machine->leases().all().size());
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
  return versions_.Read([&](const VersionView& version, bool is_base) {
    hash_.Add(version, is_base);
    // A frozen engine counts its reading elsewhere, so the hashing is counted here.
    work_.Spend(1);
    work_.SpendBytes(version.key.size() + version.value.size());
    return !slice.is_over();
  });
}

}  // namespace lockstep::kvsm
