#include "server/etcd/files/etcd_backup.h"

#include <algorithm>
#include <utility>

#include "base/big_endian.h"
#include "core/check.h"
#include "kvsm/cache_misses.h"
#include "kvsm/encoded.h"
#include "kvsm/varint.h"
#include "server/etcd/files/etcd_files.pb.h"
#include "server/etcd/files/etcd_form.h"

namespace lockstep::server {
namespace {

using Entries = std::vector<std::pair<std::string, std::string>>;

// The allocator rounds the size of a key up to a multiple of this many bytes.
constexpr size_t kAllocationBytes = 16;
// Each heapsort step counts as this many work units against the time slice, because it causes several CPU cache misses.
constexpr uint64_t kUnitsPerSortStep = 4;

std::string Big(uint64_t number) {
  std::string bytes;
  AppendBig<uint64_t>(bytes, number);
  return bytes;
}

Entries MetaOf(kvsm::Revision compacted) {
  if (compacted == 0) return {};
  const std::string place = etcd::VersionPlace(compacted, 0);
  return {{std::string(etcd::kCompactionEnded), place}, {std::string(etcd::kCompactionBegun), place}};
}

Entries AlarmsOf(const kvsm::Machine& machine) {
  Entries alarms;
  for (const auto& [member, type] : machine.alarms()) {
    etcdserverpb::AlarmMember alarm;
    alarm.set_memberid(member);
    alarm.set_alarm(type);
    alarms.emplace_back(alarm.SerializeAsString(), "");
  }
  return alarms;
}

std::string RecordOf(const kvsm::LeaseTerm& lease, int64_t log_millis) {
  const int64_t left = std::max<int64_t>(1, (lease.deadline_millis - log_millis + 999) / 1000);
  runtime::proto::EtcdLease record;
  record.set_id(lease.id);
  record.set_ttl_seconds(lease.ttl_seconds);
  if (left < lease.ttl_seconds) record.set_remaining_seconds(left);
  return record.SerializeAsString();
}

Entries AuthOf(const kvsm::Auth& auth) {
  return {{std::string(etcd::kAuthEnabled), std::string(1, auth.enabled() ? '\1' : '\0')},
          {std::string(etcd::kAuthRevision), Big(auth.revision())}};
}

Entries UsersOf(const kvsm::Auth& auth) {
  Entries users;
  for (const auto& [name, user] : auth.users()) {
    authpb::User record;
    record.set_name(name);
    record.set_password(user.password_hash());
    record.mutable_options()->set_no_password(user.password_hash().empty());
    *record.mutable_roles() = user.roles();
    users.emplace_back(name, record.SerializeAsString());
  }
  return users;
}

Entries RolesOf(const kvsm::Auth& auth) {
  Entries roles;
  for (const auto& [name, role] : auth.roles()) roles.emplace_back(name, role.SerializeAsString());
  return roles;
}

// Returns a key's version with the fields that etcd stores. For a deletion, etcd stores only the key.
kvsm::VersionView RecordOf(const kvsm::VersionView& version) {
  return version.is_deletion() ? kvsm::VersionView{.key = version.key} : version;
}

}  // namespace

EtcdBackup::EtcdBackup(std::shared_ptr<kvsm::Machine> machine, size_t index_bytes_max)
    : machine_(std::move(machine)),
      compacted_(std::max<kvsm::Revision>(0, machine_->compact_revision())),
      last_(machine_->revision()),
      log_millis_(machine_->log_millis()),
      index_bytes_max_(index_bytes_max),
      frozen_(machine_->leases().Freeze()),
      znodes_to_plan_(kvsm::ZnodeReader::Open(machine_, kvsm::ZnodeReader::Source::kTree)),
      znodes_to_write_(kvsm::ZnodeReader::Open(machine_, kvsm::ZnodeReader::Source::kTree)),
      next_change_{compacted_, 0} {
  const auto add = [this](std::string_view name, Entries entries) {
    std::sort(entries.begin(), entries.end());
    buckets_.push_back({name, std::move(entries), BboltTree()});
  };
  const kvsm::Auth& auth = machine_->auth();
  add(etcd::kAlarms, AlarmsOf(*machine_));
  add(etcd::kAuth, AuthOf(auth));
  add(etcd::kRoles, RolesOf(auth));
  add(etcd::kUsers, UsersOf(auth));
  add(etcd::kCluster, {});
  add(etcd::kMembers, {});
  add(etcd::kMembersRemoved, {});
  add(etcd::kMeta, MetaOf(compacted_));
  machine_->Pin(compacted_);
  if (compacted_ > 0) reader_ = std::make_unique<kvsm::VersionReader>(machine_, compacted_);
}

EtcdBackup::~EtcdBackup() { machine_->Unpin(compacted_); }

bool EtcdBackup::Seek() {
  if (!next_.empty() || part_ == Part::kEnd) return false;
  Step();
  return next_.empty() && part_ != Part::kEnd;
}

absl::StatusOr<std::string> EtcdBackup::Read(size_t) {
  while (Seek()) {
  }
  return std::exchange(next_, {});
}

void EtcdBackup::Step() {
  const kvsm::Slice slice(machine_->work());
  switch (part_) {
    case Part::kPlanLeases:
      if (ForLeases(slice, [this](auto key, auto value) { leases_.Plan(key, value.size()); })) return;
      if (znodes_to_plan_ == nullptr) return BeginWindow(Place(), Part::kPlanBase);
      part_ = Part::kPlanZnodes;
      return;
    case Part::kPlanZnodes:
      if (ForZnodes(znodes_to_plan_, [this](auto key, auto value) { znodes_.Plan(key, value.size()); })) return;
      return BeginWindow(Place(), Part::kPlanBase);
    case Part::kGatherBase:
      return GatherBase();
    case Part::kSortBase:
      return SortBase(slice);
    case Part::kPlanBase:
      return PlanBase(slice);
    case Part::kPlanChanges: {
      const bool more = ForChanges(slice, [this](const kvsm::VersionView& version) {
        keys_.Plan(etcd::VersionPlace(version.mod_revision, version.sub, version.is_deletion()),
                   kvsm::KeyValueBytes(RecordOf(version)));
        newest_ = version.mod_revision;
      });
      if (more) return;
      if (newest_ < last_) keys_.Plan(etcd::VersionPlace(last_, 0), 0);
      return WriteFront();
    }
    case Part::kWriteLeases:
      if (ForLeases(slice, [this](auto key, auto value) { leases_.Write(key, value, next_); })) return;
      while (leases_.Finish(next_)) {
      }
      part_ = znodes_to_write_ == nullptr ? Part::kWriteBase : Part::kWriteZnodes;
      return;
    case Part::kWriteZnodes:
      if (ForZnodes(znodes_to_write_, [this](auto key, auto value) { znodes_.Write(key, value, next_); })) return;
      part_ = Part::kWriteZnodeBranches;
      return;
    case Part::kWriteZnodeBranches:
      if (!WriteBranches(znodes_, slice)) part_ = Part::kWriteBase;
      return;
    case Part::kWriteBase:
      return WriteBase(slice);
    case Part::kWriteChanges: {
      const bool more = ForChanges(slice, [this](const kvsm::VersionView& version) {
        record_.clear();
        kvsm::AppendKeyValue(record_, RecordOf(version));
        machine_->work().SpendBytes(record_.size());
        keys_.Write(etcd::VersionPlace(version.mod_revision, version.sub, version.is_deletion()), record_, next_);
      });
      if (more) return;
      // etcdutl takes the revision from the last record, so a revision that a restore has raised gets an empty one.
      if (newest_ < last_) keys_.Write(etcd::VersionPlace(last_, 0), "", next_);
      part_ = Part::kWriteBranches;
      return;
    }
    case Part::kWriteBranches:
      if (!WriteBranches(keys_, slice)) part_ = Part::kEnd;
      return;
    case Part::kEnd:
      return;
  }
}

bool EtcdBackup::WriteBranches(BboltTree& tree, const kvsm::Slice& slice) {
  while (!slice.is_over()) {
    machine_->work().SpendBytes(kBboltPageBytes);
    if (!tree.Finish(next_)) return false;
  }
  return true;
}

bool EtcdBackup::ForZnodes(std::unique_ptr<kvsm::ZnodeReader>& rows, kvsm::Engine::RowVisitor visit) {
  const bool more = rows->ReadSome([&](std::string_view name, std::string_view value) {
    record_.clear();
    kvsm::AppendSized(record_, name);
    visit(Big(next_znode_entry_++), record_.append(value));
  });
  if (more) return true;
  rows = nullptr;
  next_znode_entry_ = 0;
  return false;
}

// Visits the leases in the byte order of their bbolt keys. These are big-endian lease ids, so negative ids come last.
bool EtcdBackup::ForLeases(const kvsm::Slice& slice,
                           absl::FunctionRef<void(std::string_view, std::string_view)> visit) {
  for (; !slice.is_over(); machine_->work().Spend(1)) {
    const kvsm::LeaseTerm* const lease = frozen_.Next();
    if (lease == nullptr || (at_negative_ids_ && lease->id >= 0)) {
      frozen_.Rewind();
      if (std::exchange(at_negative_ids_, !at_negative_ids_)) return false;
    } else if (at_negative_ids_ || lease->id >= 0) {
      visit(Big(static_cast<uint64_t>(lease->id)), RecordOf(*lease, log_millis_));
    }
  }
  return true;
}

// ---- Indexing and writing the key versions that survived the last compaction.

size_t EtcdBackup::Indexed::bytes() const {
  return sizeof(Indexed) + (key_bytes + kAllocationBytes - 1) / kAllocationBytes * kAllocationBytes;
}

void EtcdBackup::BeginWindow(Place first, Part then) {
  window_first_ = first;
  window_end_.reset();
  after_window_ = then;
  if (reader_ != nullptr) reader_->Rewind();
  part_ = Part::kGatherBase;
}

void EtcdBackup::GatherBase() {
  bool in_base = true;
  const bool more = reader_ != nullptr && reader_->Read([&](const kvsm::VersionView& version, bool is_base) {
    in_base = is_base;
    if (is_base) AddToWindow(version);
    return is_base;
  });
  if (more && in_base) return;
  unsorted_ = base_.size();
  part_ = Part::kSortBase;
}

void EtcdBackup::AddToWindow(const kvsm::VersionView& version) {
  const Place place(version.mod_revision, version.sub);
  if (place < window_first_ || (window_end_.has_value() && place >= *window_end_)) return;
  machine_->work().Spend(1);
  Indexed entry{version.mod_revision, version.sub, static_cast<uint32_t>(kvsm::KeyValueBytes(version)),
                version.key.size(), std::make_unique_for_overwrite<char[]>(version.key.size())};
  version.key.copy(entry.key_data.get(), entry.key_bytes);
  index_bytes_ += entry.bytes();
  base_.push_back(std::move(entry));
  std::push_heap(base_.begin(), base_.end());
  while (index_bytes_ > index_bytes_max_ && base_.size() > 1) {
    std::pop_heap(base_.begin(), base_.end());
    window_end_ = base_.back().place();
    index_bytes_ -= base_.back().bytes();
    base_.pop_back();
  }
}

void EtcdBackup::SortBase(const kvsm::Slice& slice) {
  for (; unsorted_ > 1; --unsorted_) {
    if (slice.is_over()) return;
    machine_->work().Spend(kUnitsPerSortStep);
    std::pop_heap(base_.begin(), base_.begin() + static_cast<ptrdiff_t>(unsorted_));
  }
  next_base_ = 0;
  part_ = after_window_;
}

void EtcdBackup::ForgetFirst() {
  index_bytes_ -= base_.front().bytes();
  base_.pop_front();
}

void EtcdBackup::PlanBase(const kvsm::Slice& slice) {
  // `base_` is the in-memory index of the key versions that survived the last compaction, and holds one range of
  // revisions (a window) at a time. If a single window covers them all, keep the index after this pass, which
  // computes the page layout, so that the pass that writes the pages can reuse it.
  const bool is_whole = window_first_ == Place() && !window_end_.has_value();
  while (next_base_ < base_.size()) {
    if (slice.is_over()) return;
    machine_->work().Spend(1);
    const Indexed& entry = base_[next_base_];
    keys_.Plan(etcd::VersionPlace(entry.revision, entry.sub), entry.record_bytes);
    if (is_whole) {
      ++next_base_;
    } else {
      ForgetFirst();
    }
  }
  if (window_end_.has_value()) return BeginWindow(*window_end_, Part::kPlanBase);
  // If the key versions did not all fit into `base_` at once, the loop above has dropped each one to make room for
  // the next batch. Make WriteBase load them again, starting from the lowest revision.
  if (!is_whole) window_end_ = Place();
  part_ = Part::kPlanChanges;
}

// The keys are scattered over the disk, and waiting for each by itself would take many times as long.
void EtcdBackup::PrefetchBase() const {
  constexpr size_t kKeysMax = 256;
  constexpr size_t kBytesMax = 1 << 20;
  std::vector<kvsm::WantedKey> keys;
  for (size_t bytes = 0; keys.size() < std::min(kKeysMax, base_.size()) && bytes < kBytesMax;) {
    const Indexed& entry = base_[keys.size()];
    keys.push_back({std::string(entry.key())});
    bytes += entry.record_bytes;
  }
  kvsm::CacheMisses::Request(machine_->work(), [load = machine_->Prefetch(std::move(keys))](uint64_t) { load(); });
}

void EtcdBackup::WriteBase(const kvsm::Slice& slice) {
  for (; !base_.empty(); ForgetFirst()) {
    if (slice.is_over()) return;
    const Indexed& entry = base_.front();
    kvsm::VersionView version;
    if (!kvsm::CacheMisses::Attempt(machine_->work(),
                                    [&] { LOCKSTEP_CHECK(machine_->Find(entry.key(), compacted_, version)); }))
      return PrefetchBase();
    record_.clear();
    kvsm::AppendKeyValue(record_, version);
    machine_->work().SpendBytes(record_.size());
    keys_.Write(etcd::VersionPlace(entry.revision, entry.sub), record_, next_);
  }
  if (window_end_.has_value()) return BeginWindow(*window_end_, Part::kWriteBase);
  reader_ = nullptr;
  part_ = Part::kWriteChanges;
}

// ---- Scanning the key versions written since the store's last compaction.

template <typename Visit>
bool EtcdBackup::ForChanges(const kvsm::Slice& slice, Visit visit) {
  bool more = false;
  const auto scan = [&] {
    machine_->ScanChanges(next_change_, last_, [&](const kvsm::VersionView& version) {
      visit(version);
      next_change_ = {version.mod_revision, version.sub + 1};
      more = slice.is_over();
      return !more;
    });
  };
  if (!kvsm::CacheMisses::Attempt(machine_->work(), scan)) return true;
  if (!more) next_change_ = {compacted_, 0};  // Rewind after the layout pass, for the pass that writes the pages.
  return more;
}

void EtcdBackup::WriteFront() {
  BboltTree root(/*of_buckets=*/true);
  std::vector<std::pair<std::string_view, const BboltTree*>> trees = {{etcd::kKeys, &keys_}, {etcd::kLeases, &leases_}};
  for (Bucket& bucket : buckets_) {
    for (const auto& [key, value] : bucket.entries) bucket.tree.Plan(key, value.size());
    trees.emplace_back(bucket.name, &bucket.tree);
  }
  const bool has_znodes = znodes_to_write_ != nullptr;
  if (has_znodes) trees.emplace_back(etcd::kZnodes, &znodes_);
  std::sort(trees.begin(), trees.end());
  // The root tree always takes one page, so the buckets' page numbers can be assigned before it is laid out.
  uint64_t next = kBboltFirstPage + 1;
  for (Bucket& bucket : buckets_) next = bucket.tree.Place(next);
  next = leases_.Place(next);
  if (has_znodes) next = znodes_.Place(next);
  next = keys_.Place(next);
  for (const auto& [name, tree] : trees) root.Plan(name, BboltBucket(tree->root()).size());
  LOCKSTEP_CHECK(root.Place(kBboltFirstPage) == kBboltFirstPage + 1);
  next_ += BboltHeaders(root.root(), next);
  for (const auto& [name, tree] : trees) root.Write(name, BboltBucket(tree->root()), next_);
  while (root.Finish(next_)) {
  }
  for (Bucket& bucket : buckets_) {
    for (const auto& [key, value] : bucket.entries) bucket.tree.Write(key, value, next_);
    while (bucket.tree.Finish(next_)) {
    }
  }
  buckets_.clear();
  part_ = Part::kWriteLeases;
}

}  // namespace lockstep::server
