#include "kvsm/version_reader.h"

#include <algorithm>
#include <utility>

#include "core/check.h"
#include "kvsm/cache_misses.h"
#include "kvsm/image.h"

namespace lockstep::kvsm {

// A Walk holds all that another thread needs to read ahead, which may outlast the VersionReader.
struct VersionReader::Walk {
  bool Read(const Slice& slice, Visitor visitor);
  // True: there is more of the base.
  bool ReadBase(const Slice& slice, Visitor visitor);
  // Copies the next versions into `ahead`.
  void ReadAhead();

  std::unique_ptr<Engine> frozen;  // As it was in the beginning, where that can be had.
  Engine& engine;
  const Revision compacted;
  const Revision last;
  bool in_base = false;
  std::string next_key;  // Of the base.
  ChangePosition next;
  std::string ahead;           // Each version here follows a byte that says whether it belongs to the base.
  std::string_view unvisited;  // This is the rest of `ahead`.
  bool is_over = false;        // No version follows those in `ahead`.
  int64_t reading_micros = 0;
};

VersionReader::VersionReader(std::shared_ptr<Machine> machine, Revision last, bool may_move)
    : machine_(std::move(machine)), compacted_(machine_->compact_revision()), last_(last), may_move_(may_move) {
  std::unique_ptr<Engine> frozen = machine_->store_.engine().Freeze();
  if (frozen != nullptr) frozen->work().SetSlice(machine_->work().slice());
  Engine& engine = frozen != nullptr ? *frozen : machine_->store_.engine();
  walk_ = std::make_shared<Walk>(Walk{std::move(frozen), engine, compacted_, last_});
  Rewind();
  engine.Pin(walk_->next.revision);
}

VersionReader::~VersionReader() { walk_->engine.Unpin(std::max<Revision>(0, compacted_)); }

void VersionReader::Rewind() {
  walk_->in_base = compacted_ > 0;
  walk_->next_key.clear();
  walk_->next = {std::max<Revision>(0, compacted_), 0};
  walk_->unvisited = {};
  walk_->is_over = false;
}

int64_t VersionReader::TakeBackgroundMicros() { return std::exchange(walk_->reading_micros, 0); }

// A frozen engine bypasses its cache, so that reading everything evicts nothing. The versions are therefore copied.
bool VersionReader::Read(Visitor visitor) {
  std::string_view& unvisited = walk_->unvisited;
  if (unvisited.empty() && !walk_->is_over) {
    const Work& work = machine_->work();
    if (walk_->frozen == nullptr || may_move_ || work.misses() == nullptr)
      return walk_->Read(Slice(walk_->engine.work()), visitor);
    if (!CacheMisses::HasMissed(work)) CacheMisses::Request(work, [walk = walk_](uint64_t) { walk->ReadAhead(); });
    return true;
  }
  for (uint64_t left = walk_->engine.work().slice(); left > 0 && !unvisited.empty(); --left) {
    const bool is_base = unvisited.front() != 0;
    unvisited.remove_prefix(1);
    VersionView version;
    LOCKSTEP_CHECK(TakeVersionFields(unvisited, version));
    if (!visitor(version, is_base)) return true;
  }
  return !unvisited.empty() || !walk_->is_over;
}

void VersionReader::Walk::ReadAhead() {
  constexpr size_t kAheadBytes = 256 << 10;
  const Work& work = engine.work();
  const auto now_micros = [&work] { return work.clock_micros() != nullptr ? work.clock_micros()() : 0; };
  const int64_t begun_micros = now_micros();
  // The slice has no time limit, because each new one seeks again, and reads blocks that no cache has kept.
  const Slice slice = Slice::Whole(work).Part(Work::kSliceDefault);
  ahead.clear();
  while (!is_over && ahead.size() < kAheadBytes && !slice.is_over()) {
    is_over = !Read(slice, [this](const VersionView& version, bool is_base) {
      ahead.push_back(is_base ? 1 : 0);
      AppendVersionFields(ahead, version);
      return ahead.size() < kAheadBytes;
    });
  }
  unvisited = ahead;
  reading_micros += now_micros() - begun_micros;
}

bool VersionReader::Walk::ReadBase(const Slice& slice, Visitor visitor) {
  const std::string from = next_key;
  return engine.ScanSome(
      KeyRange::From(from), compacted, slice,
      [&](const VersionView& version) {
        return version.mod_revision == compacted || visitor(version, true);  // The others are among the changes.
      },
      &next_key);
}

bool VersionReader::Walk::Read(const Slice& slice, Visitor visitor) {
  if (in_base) {
    if (ReadBase(slice, visitor)) return true;
    in_base = false;
    return true;
  }
  bool goes_on = true;
  engine.ScanChanges(next, last, [&](const VersionView& version) {
    goes_on = visitor(version, false) && !slice.is_over();
    next = {version.mod_revision, version.sub + 1};
    return goes_on;
  });
  return !goes_on;
}

void VersionHash::Mix(uint64_t bits) {
  bits_ = (bits_ ^ bits) * 0xff51afd7ed558ccd;
  bits_ ^= bits_ >> 32;
}

void VersionHash::Mix(std::string_view bytes) {
  Mix(bytes.size());
  while (!bytes.empty()) {
    uint64_t word = 0;
    const size_t n = std::min<size_t>(8, bytes.size());
    for (size_t i = 0; i < n; ++i) word |= static_cast<uint64_t>(static_cast<unsigned char>(bytes[i])) << (8 * i);
    Mix(word);
    bytes.remove_prefix(n);
  }
}

void VersionHash::Add(const VersionView& version, bool is_base) {
  Mix(version.key);
  Mix(version.value);
  Mix(static_cast<uint64_t>(version.create_revision));
  Mix(static_cast<uint64_t>(version.mod_revision));
  Mix(static_cast<uint64_t>(version.version));
  Mix(static_cast<uint64_t>(version.lease));
  Mix(uint64_t{version.sub} << 1 | (is_base ? 1 : 0));
}

}  // namespace lockstep::kvsm
