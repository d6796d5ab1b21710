#include "kvsm/memory/poisoning_engine.h"

#include <algorithm>
#include <deque>
#include <string>
#include <string_view>

#include "kvsm/memory/memory_engine.h"

namespace lockstep::kvsm {
namespace {

constexpr char kPoison = '\xdd';

// A Buffer owns the bytes that one VersionView returned by the engine points to.
class Buffer {
 public:
  VersionView Copy(VersionView version, bool with_value) {
    bytes_.assign(version.key).append(with_value ? version.value : std::string_view());
    version.value = std::string_view(bytes_).substr(version.key.size());
    version.key = std::string_view(bytes_).substr(0, version.key.size());
    return version;
  }
  void Poison() { std::fill(bytes_.begin(), bytes_.end(), kPoison); }

 private:
  std::string bytes_;
};

class PoisoningEngine final : public MemoryEngine {
 public:
  bool keeps_views() const override { return false; }

  void Append(const VersionView& version) override {
    found().Poison();
    MemoryEngine::Append(version);
  }
  bool DeleteSome(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice, Visitor before,
                  std::string& next) override {
    found().Poison();
    const auto visit = [&](const VersionView& version) {
      return (!range.wants_values && version.lease == 0) || Visit(version, range.wants_values, before);
    };
    return MemoryEngine::DeleteSome(range, revision, sub, slice, visit, next);
  }
  bool Find(std::string_view key, Revision at, VersionView& version) const override {
    return LookUp(key, at, /*with_value=*/true, version);
  }
  bool FindWithoutValue(std::string_view key, VersionView& version) const override {
    return LookUp(key, kNewest, /*with_value=*/false, version);
  }
  bool ScanSome(const KeyRange& range, Revision at, const Slice& slice, Visitor visitor,
                std::string* next) const override {
    found().Poison();
    const auto visit = [&](const VersionView& version) { return Visit(version, range.wants_values, visitor); };
    return MemoryEngine::ScanSome(range, at, slice, visit, next);
  }
  int64_t Count(const KeyRange& range, Revision at) const override {
    found().Poison();
    return MemoryEngine::Count(range, at);
  }
  void ScanChanges(ChangePosition first, Revision last, Visitor visitor) const override {
    found().Poison();
    MemoryEngine::ScanChanges(first, last,
                              [&](const VersionView& version) { return Visit(version, /*with_value=*/true, visitor); });
  }
  bool CompactSome(Revision revision, const Slice& slice) override {
    found().Poison();
    return MemoryEngine::CompactSome(revision, slice);
  }
  bool Collect(size_t versions_max) override {
    found().Poison();
    return MemoryEngine::Collect(versions_max);
  }

 private:
  // Lookups alternate between two buffers. With a single buffer, a second lookup of the same key would write the same
  // bytes again, so a caller that still used the first lookup's expired view would go unnoticed.
  Buffer& found() const { return found_[lookups_ % 2]; }

  bool LookUp(std::string_view key, Revision at, bool with_value, VersionView& version) const {
    found().Poison();
    ++lookups_;
    if (!MemoryEngine::Find(key, at, version)) return false;
    version = found().Copy(version, with_value);
    return true;
  }

  bool Visit(const VersionView& version, bool with_value, Visitor visitor) const {
    if (depth_ == visited_.size()) visited_.emplace_back();
    Buffer& buffer = visited_[depth_++];
    const bool goes_on = visitor(buffer.Copy(version, with_value));
    buffer.Poison();
    --depth_;
    return goes_on;
  }

  mutable Buffer found_[2];
  mutable uint64_t lookups_ = 0;
  mutable std::deque<Buffer> visited_;  // A visitor may start another scan, so there is one buffer for each depth.
  mutable size_t depth_ = 0;
};

}  // namespace

std::unique_ptr<Engine> PoisoningStorage::MakeEngine() { return std::make_unique<PoisoningEngine>(); }

}  // namespace lockstep::kvsm
