#include "server/etcd/files/bbolt_reader.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/little_endian.h"
#include "server/etcd/files/bbolt_format.h"

namespace lockstep::server {
namespace {

constexpr size_t kPageBytesMin = 512;
constexpr size_t kPageBytesMax = 1 << 20;
constexpr size_t kDepthMax = 64;

template <typename Number>
Number At(std::string_view bytes, size_t offset) {
  return LoadLittle<Number>(bytes.data() + offset);
}

// Returns the page size from the header page at offset `at`, or 0 if there is no valid header.
size_t PageBytesAt(std::string_view bytes, size_t at) {
  using namespace bbolt;  // NOLINT(google-build-using-namespace)
  if (bytes.size() < at + kPageHeadBytes + kChecksummedBytes + sizeof(uint64_t)) return 0;
  const std::string_view header = bytes.substr(at + kPageHeadBytes, kChecksummedBytes);
  const bool is_valid = At<uint32_t>(header, 0) == kMagic && At<uint32_t>(header, 4) == kVersion &&
                        SumOf(header) == At<uint64_t>(bytes, at + kPageHeadBytes + kChecksummedBytes);
  const size_t size = At<uint32_t>(header, 8);
  const bool is_size = size >= kPageBytesMin && size <= kPageBytesMax && (size & (size - 1)) == 0;
  return is_valid && is_size ? size : 0;
}

}  // namespace

// ---- Opening a bbolt file and finding its buckets.

bool BboltReader::IsOne(std::string_view bytes) {
  // Either of the file's two meta pages may be damaged, so one valid meta page is enough.
  if (PageBytesAt(bytes, 0) != 0) return true;
  for (size_t size = kPageBytesMin; size <= kPageBytesMax; size *= 2) {
    if (PageBytesAt(bytes, size) == size) return true;
  }
  return false;
}

absl::StatusOr<BboltReader> BboltReader::Open(FileInput input) {
  const uint64_t file_bytes = input.size;
  std::string bytes(std::min<uint64_t>(file_bytes, kProbeBytes), '\0');
  if (absl::Status status = input.read(0, bytes); !status.ok()) return status;
  size_t page_bytes = PageBytesAt(bytes, 0);
  for (size_t size = kPageBytesMin; page_bytes == 0 && size <= kPageBytesMax; size *= 2) {
    if (PageBytesAt(bytes, size) == size) page_bytes = size;
  }
  if (page_bytes == 0) return absl::DataLossError("pages 0 and 1: no valid header of a bbolt file");
  BboltReader file(std::move(input), page_bytes);
  file.TakeHeader(bytes, 0);
  file.TakeHeader(bytes, 1);
  if (file.pages_ > file_bytes / page_bytes) {
    return absl::DataLossError(
        absl::StrCat("page ", file_bytes / page_bytes, ": the file ends here, of ", file.pages_, " pages"));
  }
  return file;
}

void BboltReader::TakeHeader(std::string_view front, uint64_t page) {
  const size_t at = page * page_bytes_;
  if (PageBytesAt(front, at) != page_bytes_) return;
  const std::string_view header = front.substr(at + bbolt::kPageHeadBytes, bbolt::kChecksummedBytes);
  const auto transaction = At<uint64_t>(header, 48);
  if (has_header_ && transaction < transaction_) return;
  has_header_ = true;
  transaction_ = transaction;
  root_ = At<uint64_t>(header, 16);
  pages_ = At<uint64_t>(header, 40);
}

BboltReader::Cursor BboltReader::Buckets() const {
  Cursor cursor(*this);
  cursor.Enter(root_);
  return cursor;
}

BboltReader::Cursor BboltReader::Bucket(std::string_view name) const {
  Cursor buckets = Buckets();
  while (buckets.Next()) {
    if (buckets.key() != name || !buckets.is_bucket()) continue;
    Cursor cursor(*this);
    const std::string_view bucket = buckets.value();
    const uint64_t page = buckets.path_.back().page;
    if (bucket.size() < bbolt::kBucketBytes) {
      cursor.Fail(page, "a bucket without a root");
    } else if (const auto root = At<uint64_t>(bucket, 0); root != 0) {
      cursor.Enter(root);
    } else {
      cursor.EnterBytes(page, std::string(bucket.substr(bbolt::kBucketBytes)));
    }
    return cursor;
  }
  return buckets;  // This cursor is at its end, or holds an error.
}

// ---- Iterating over the entries of one B+tree.

void BboltReader::Cursor::Fail(uint64_t page, const std::string& what) {
  status_ = absl::DataLossError(absl::StrCat("page ", page, ": ", what));
  path_.clear();
}

void BboltReader::Cursor::Enter(uint64_t page) {
  const uint64_t pages = file_->pages_;
  if (page < 2 || page >= pages) return Fail(page, "the page is referenced but does not exist");
  if (++entered_ > pages || path_.size() >= kDepthMax) return Fail(page, "the tree has a cycle");
  const size_t page_bytes = file_->page_bytes_;
  std::string bytes(page_bytes, '\0');
  if (!Read(page * page_bytes, bytes)) return;
  if (At<uint64_t>(bytes, 0) != page) return Fail(page, "the page header has the wrong page number");
  const uint64_t further = At<uint32_t>(bytes, 12);
  if (further >= pages - page) return Fail(page, "the node extends past the end of the file");
  // Apply kNodeBytesMax to the total size of the nodes on the path from the root, so that a damaged file cannot make
  // a cursor hold many large nodes.
  uint64_t held = (further + 1) * page_bytes;
  for (const Place& place : path_) held += place.bytes.size();
  if (held > kNodeBytesMax) return Fail(page, "the node is larger than 256 MiB");
  bytes.resize((further + 1) * page_bytes);
  if (further > 0 && !Read((page + 1) * page_bytes, std::span(bytes).subspan(page_bytes))) return;
  EnterBytes(page, std::move(bytes));
}

bool BboltReader::Cursor::Read(uint64_t offset, std::span<char> out) {
  status_ = file_->input_.read(offset, out);
  if (!status_.ok()) path_.clear();
  return status_.ok();
}

void BboltReader::Cursor::EnterBytes(uint64_t page, std::string bytes) {
  if (bytes.size() < bbolt::kPageHeadBytes) return Fail(page, "a bucket without a page");
  const auto kind = At<uint16_t>(bytes, 8);
  const size_t entries = At<uint16_t>(bytes, 10);
  if (kind != bbolt::kLeaf && kind != bbolt::kBranch) return Fail(page, "neither a leaf nor a branch");
  if (entries > (bytes.size() - bbolt::kPageHeadBytes) / bbolt::kEntryBytes) {
    return Fail(page, "the entry count exceeds the size of the page");
  }
  path_.push_back({page, std::move(bytes), kind == bbolt::kLeaf, entries, 0});
}

bool BboltReader::Cursor::Take(const Place& place, size_t entry, uint64_t offset, uint64_t size,
                               std::string_view& taken) {
  const uint64_t begin = bbolt::kPageHeadBytes + entry * bbolt::kEntryBytes + offset;
  if (begin > place.bytes.size() || size > place.bytes.size() - begin) return false;
  taken = std::string_view(place.bytes).substr(begin, size);
  return true;
}

bool BboltReader::Cursor::Next() {
  while (!path_.empty()) {
    Place& place = path_.back();
    if (place.next == place.entries) {
      path_.pop_back();
      continue;
    }
    const size_t entry = place.next++;
    const size_t at = bbolt::kPageHeadBytes + entry * bbolt::kEntryBytes;
    if (!place.is_leaf) {
      Enter(At<uint64_t>(place.bytes, at + 8));
      continue;
    }
    const uint64_t offset = At<uint32_t>(place.bytes, at + 4);
    const uint64_t key_bytes = At<uint32_t>(place.bytes, at + 8);
    const uint64_t value_bytes = At<uint32_t>(place.bytes, at + 12);
    std::string_view key;
    if (!Take(place, entry, offset, key_bytes, key) || !Take(place, entry, offset + key_bytes, value_bytes, value_)) {
      Fail(place.page, absl::StrCat("entry ", entry, " extends past the end of the page"));
      return false;
    }
    if (has_key_ && key <= key_) {
      Fail(place.page, absl::StrCat("entry ", entry, " is out of order"));
      return false;
    }
    has_key_ = true;
    key_ = key;
    is_bucket_ = (At<uint32_t>(place.bytes, at) & bbolt::kIsBucket) != 0;
    return true;
  }
  return false;
}

}  // namespace lockstep::server
