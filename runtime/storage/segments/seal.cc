#include "runtime/storage/segments/seal.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "runtime/storage/segments/blocks.h"

namespace lockstep::runtime::segments {
namespace {

// A disk writes this many bytes atomically.
constexpr uint64_t kSector = 512;
// A mark of either log has at most this size.
constexpr uint64_t kMarkBytesMax = 48;
constexpr std::string_view kSealMagic = "SEAL";
constexpr uint16_t kSealVersion = 1;
constexpr uint64_t kSealHeadBytes = 32;
constexpr uint64_t kFingerprintsPerSector = (kSector - kSealHeadBytes) / sizeof(uint32_t);
constexpr uint32_t kBlank = 0;
constexpr uint64_t kSurveyPieceBytes = 256 << 10;

uint64_t RoundUpToSector(uint64_t bytes) { return (bytes + kSector - 1) / kSector * kSector; }

// Returns the number of sectors that hold bytes from `begin` to `end`.
uint64_t SectorsOf(uint64_t begin, uint64_t end) { return RoundUpToSector(end) / kSector - begin / kSector; }

uint64_t SealBytes(uint64_t sectors) {
  return std::max<uint64_t>(1, (sectors + kFingerprintsPerSector - 1) / kFingerprintsPerSector) * kSector;
}

bool IsZeros(std::string_view bytes) {
  return bytes.empty() || (bytes[0] == '\0' && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

uint32_t FingerprintOf(std::string_view sector) { return IsZeros(sector) ? kBlank : Crc32c(sector); }

// Avoids the checksum in a new segment, whose sectors are all blank.
bool HasFingerprint(std::string_view sector, uint32_t fingerprint) {
  return fingerprint == kBlank ? IsZeros(sector) : FingerprintOf(sector) == fingerprint;
}

// A SealSector is one sector of a seal. It describes up to kFingerprintsPerSector sectors of the batch.
struct SealSector {
  uint64_t begin = 0;  // The batch begins here, and the segment was durable up to here when it was written.
  uint64_t end = 0;
  uint64_t first = 0;  // This is the offset of the first sector that it describes.
  std::string_view bytes;

  uint64_t count() const { return std::min(kFingerprintsPerSector, SectorsOf(first, end)); }
  uint32_t former(uint64_t i) const { return LoadLittle<uint32_t>(&bytes[kSealHeadBytes + i * sizeof(uint32_t)]); }
};

uint32_t SealChecksum(std::string_view sector, SegmentId segment, uint64_t offset) {
  std::array<char, sizeof(uint64_t)> address{};
  StoreLittle(address.data(), uint64_t{segment.number} << 32 | offset);
  return ExtendCrc32c(ExtendCrc32c(segment.salt, {address.data(), address.size()}), sector.substr(sizeof(uint32_t)));
}

// Returns the seal that belongs at `offset`, for the batch from `begin` to `end`.
std::string EncodeSeal(SegmentId segment, uint64_t offset, uint64_t begin, uint64_t end,
                       std::span<const uint32_t> former) {
  std::string seal(SealBytes(former.size()), '\0');
  for (uint64_t at = 0, done = 0; at < seal.size(); at += kSector, done += kFingerprintsPerSector) {
    char* const sector = &seal[at];
    std::ranges::copy(kSealMagic, sector + 4);
    StoreLittle(sector + 8, segment.number);
    StoreLittle(sector + 12, kSealVersion);
    StoreLittle(sector + 20, static_cast<uint32_t>(begin));
    StoreLittle(sector + 24, static_cast<uint32_t>(end));
    StoreLittle(sector + 28, static_cast<uint32_t>((begin / kSector + done) * kSector));
    for (uint64_t i = 0; i < kFingerprintsPerSector && done + i < former.size(); ++i) {
      StoreLittle(sector + kSealHeadBytes + i * sizeof(uint32_t), former[done + i]);
    }
    StoreLittle(sector, SealChecksum({sector, kSector}, segment, offset + at));
  }
  return seal;
}

std::optional<SealSector> DecodeSeal(std::string_view sector, SegmentId segment, uint64_t offset) {
  if (sector.substr(4, kSealMagic.size()) != kSealMagic || LoadLittle<uint32_t>(&sector[8]) != segment.number ||
      LoadLittle<uint16_t>(&sector[12]) != kSealVersion ||
      LoadLittle<uint32_t>(sector.data()) != SealChecksum(sector, segment, offset)) {
    return std::nullopt;
  }
  const SealSector seal{.begin = LoadLittle<uint32_t>(&sector[20]),
                        .end = LoadLittle<uint32_t>(&sector[24]),
                        .first = LoadLittle<uint32_t>(&sector[28]),
                        .bytes = sector};
  if (seal.begin > seal.end || seal.first > seal.end || seal.end > offset) return std::nullopt;
  return seal;
}

// Returns true if a sector that `seal` describes, from the one that holds `end` on, is as it was before the batch.
bool HasOldSector(std::string_view content, SegmentId segment, const SealSector& seal, uint64_t end) {
  for (uint64_t i = 0; i < seal.count(); ++i) {
    const uint64_t offset = seal.first + i * kSector;
    if (offset + kSector <= end) continue;
    const std::string_view sector = content.substr(offset, kSector);
    if (HasFingerprint(sector, seal.former(i)) || DecodeSeal(sector, segment, offset).has_value()) return true;
  }
  return false;
}

// Calls `visit` with the offset and the bytes of each sector that is not zeros. These are read twice, because a wrong
// fingerprint would make a later power loss look like damage.
absl::Status VisitSectors(const File& file, const std::string& path, uint64_t begin, uint64_t end,
                          const std::function<void(uint64_t, std::string_view)>& visit) {
  std::string piece;
  std::string again;
  for (uint64_t from = begin; from < end; from += kSurveyPieceBytes) {
    piece.resize(std::min(kSurveyPieceBytes, end - from));
    if (const auto read = file.Read(from, piece); !read.ok()) return read.status();
    if (IsZeros(piece)) continue;
    again.resize(piece.size());
    if (const auto read = file.Read(from, again); !read.ok()) return read.status();
    if (again != piece) {
      return absl::DataLossError(absl::StrCat(path, ", offset ", from, ": a second read gives other bytes than the ",
                                              "first: start again, and replace the device if that does not help"));
    }
    for (uint64_t at = 0; at + kSector <= piece.size(); at += kSector) {
      const std::string_view sector = std::string_view(piece).substr(at, kSector);
      if (!IsZeros(sector)) visit(from + at, sector);
    }
  }
  return absl::OkStatus();
}

void AddFingerprint(uint64_t offset, std::string_view sector, Fingerprints& former) {
  former.resize(offset / kSector, kBlank);
  former.push_back(FingerprintOf(sector));
}

// SectorReader cuts the parts of a write into sectors, and fills the last one with zeros.
class SectorReader {
 public:
  SectorReader(std::span<const SharedBytes> parts, std::string_view last) : parts_(parts), last_(last) {}

  // The result is valid until the next call.
  std::string_view Next() {
    if (rest_.size() >= kSector) return Take(kSector);
    joined_.fill('\0');
    for (size_t size = 0; size < kSector && Refill();) {
      const std::string_view bytes = Take(kSector - size);
      std::ranges::copy(bytes, joined_.data() + size);
      size += bytes.size();
    }
    return {joined_.data(), joined_.size()};
  }

 private:
  std::string_view Take(size_t bytes_max) {
    const std::string_view bytes = rest_.substr(0, bytes_max);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }
  bool Refill() {
    for (; rest_.empty() && !parts_.empty(); parts_ = parts_.subspan(1)) rest_ = parts_.front().view();
    if (rest_.empty()) rest_ = std::exchange(last_, {});
    return !rest_.empty();
  }

  std::span<const SharedBytes> parts_;
  std::string_view last_;
  std::string_view rest_;
  std::array<char, kSector> joined_{};
};

}  // namespace

uint64_t SealRoom(uint64_t batch_bytes) {
  // The batch may begin with the previous mark, and share its first and its last sector.
  return kMarkBytesMax + SealBytes((kMarkBytesMax + batch_bytes) / kSector + 2);
}

absl::Status Survey(const File& file, const std::string& path, uint64_t begin, uint64_t end, Fingerprints& former) {
  return VisitSectors(file, path, begin, end,
                      [&former](uint64_t offset, std::string_view sector) { AddFingerprint(offset, sector, former); });
}

Remainder JudgeRemainder(std::string_view content, SegmentId segment, uint64_t end) {
  const auto between = [content](uint64_t from, uint64_t to) {
    return content.substr(std::min<uint64_t>(from, content.size()), to - from);
  };
  Remainder remainder{.torn_end = end};
  // The previous write has left zeros behind its records, so these are the old content of a sector that it shares.
  bool has_old_sector = end % kSector != 0 && IsZeros(between(end, RoundUpToSector(end)));
  uint64_t sectors = 0;
  uint64_t described = 0;
  uint64_t zeroed_end = RoundUpToBlock(end);
  for (uint64_t offset = RoundUpToSector(end); offset + kSector <= content.size(); offset += kSector) {
    const auto seal = DecodeSeal(content.substr(offset, kSector), segment, offset);
    if (!seal.has_value()) continue;
    zeroed_end = std::min(zeroed_end, offset);
    if (seal->end <= end) continue;
    if (seal->begin > end) {
      remainder.damage = absl::StrCat("the seal at offset ", offset, " says that this place was on disk before");
      return remainder;
    }
    remainder.torn_end = std::max(remainder.torn_end, seal->end);
    sectors = SectorsOf(seal->begin, seal->end);
    described += seal->count();
    has_old_sector = has_old_sector || HasOldSector(content, segment, *seal, end);
  }
  if (sectors != 0 && described == sectors && !has_old_sector) {
    remainder.damage =
        absl::StrCat("the last batch was written whole, up to offset ", remainder.torn_end, ", so it is not torn");
  }
  if (const size_t last = between(end, zeroed_end).find_last_not_of('\0'); last != std::string_view::npos) {
    remainder.torn_end = std::max(remainder.torn_end, end + last + 1);
  }
  return remainder;
}

absl::Status Sealer::Resume(File& file, const std::string& path, SegmentId segment, std::string_view unproven,
                            uint64_t end, uint64_t torn_end) {
  const auto size = file.Size();
  if (!size.ok()) return size.status();
  segment_ = segment;
  file_bytes_ = *size;
  absl::Status status = Repair(file, path, unproven, end, torn_end);
  // The recovered records may be acknowledged from now on, even if their own seal was lost. An empty batch's seal
  // proves that they are durable.
  const uint64_t offset = WriteEnd(end, kSector) - kSector;
  if (status.ok() && offset >= end + kMarkBytesMax) {
    SetBlank(offset, offset + kSector);
    status = file.Write(offset, EncodeSeal(segment_, offset, end, end, {}));
    if (status.ok()) status = file.Sync();
  }
  // The next start must find what the disk holds, not what this one has failed to write.
  if (!status.ok()) file.LeaveCache();
  return status;
}

absl::Status Sealer::Repair(File& file, const std::string& path, std::string_view unproven, uint64_t end,
                            uint64_t torn_end) {
  std::map<uint64_t, std::string> kept_seals;
  std::vector<uint64_t> torn_seals;
  // The erased bytes include the place of a mark and the head behind it. Otherwise an intact record behind a torn mark
  // would come back once the same mark is written again.
  uint64_t erased_end = std::min(file_bytes_, RoundUpToBlock(std::max(torn_end, end + 2 * kMarkBytesMax)));
  absl::Status status =
      VisitSectors(file, path, RoundUpToSector(end), file_bytes_, [&](uint64_t offset, std::string_view sector) {
        const auto seal = DecodeSeal(sector, segment_, offset);
        if (!seal.has_value()) return AddFingerprint(offset, sector, former_);
        // After a failed sync, any part of the seal's write may be only in the page cache.
        erased_end = std::max(erased_end, offset + kSector);
        if (seal->end > end) return torn_seals.push_back(offset);
        if (offset >= end + kMarkBytesMax) kept_seals.emplace(offset, sector);
      });
  // A torn batch loses its seal first, because erasing its old sectors would make it look whole.
  for (const uint64_t offset : torn_seals) {
    if (status.ok()) status = file.Write(offset, std::string(kSector, '\0'));
  }
  if (status.ok() && !torn_seals.empty()) status = file.Sync();
  if (!status.ok()) return status;
  const uint64_t begin = end - unproven.size();
  std::string bytes(unproven);
  bytes.resize(erased_end - begin, '\0');
  for (const auto& [offset, sector] : kept_seals) bytes.replace(offset - begin, kSector, sector);
  SetBlank(0, erased_end);
  status = file.Write(begin, bytes);
  return status.ok() ? file.Sync() : status;
}

void Sealer::Begin(uint32_t number, uint64_t file_bytes, Fingerprints former) {
  segment_.number = number;
  file_bytes_ = file_bytes;
  former_ = std::move(former);
}

void Sealer::Seal(uint64_t offset, uint64_t synced, std::vector<SharedBytes>& parts, std::string last) {
  uint64_t end = offset + last.size();
  for (const SharedBytes& part : parts) end += part.size();
  Fingerprints former;
  former.reserve(SectorsOf(synced, end));
  SectorReader reader(parts, last);
  for (uint64_t at = offset; at < end; at += kSector) {
    const std::string_view sector = reader.Next();
    if (at + kSector <= synced) continue;
    const uint32_t fingerprint = at / kSector < former_.size() ? former_[at / kSector] : kBlank;
    // A sector that the write does not change must not count as old.
    former.push_back(HasFingerprint(sector, fingerprint) ? ~fingerprint : fingerprint);
  }
  const uint64_t seal_bytes = SealBytes(former.size());
  const uint64_t write_end = WriteEnd(end, seal_bytes);
  last.append(write_end - end, '\0');
  if (end + kMarkBytesMax + seal_bytes <= write_end) {
    last.replace(last.size() - seal_bytes, seal_bytes,
                 EncodeSeal(segment_, write_end - seal_bytes, synced, end, former));
  }
  if (!last.empty()) parts.emplace_back(std::move(last));
  SetBlank(offset, write_end);
}

// The seal has blocks of its own if the segment has room, so that the loss of one block cannot take a record and the
// seal.
uint64_t Sealer::WriteEnd(uint64_t end, uint64_t seal_bytes) const {
  return std::min(file_bytes_, RoundUpToBlock(end + kMarkBytesMax) + RoundUpToBlock(seal_bytes));
}

void Sealer::SetBlank(uint64_t begin, uint64_t end) {
  for (uint64_t i = begin / kSector; i < std::min<uint64_t>(end / kSector, former_.size()); ++i) former_[i] = kBlank;
}

}  // namespace lockstep::runtime::segments
