#include "server/zookeeper/files/snapshot_reader.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper::files {
namespace {

// A node with this ACL number is open to everyone.
constexpr int64_t kOpenAclNumber = -1;
constexpr size_t kStoredStatBytes = 60;
constexpr size_t kSealBytes = 13;
constexpr size_t kDigestSectionBytes = 20 + kSealBytes;
constexpr size_t kLastZxidSectionBytes = 8 + kSealBytes;

// The parser keeps its first error. After that, every value that it reads is zero or empty.
class SnapshotParser {
 public:
  SnapshotParser(const std::string& path, FileInput input)
      : path_(path), stream_(Stream::Decompressing(std::move(input))) {}

  absl::StatusOr<Snapshot> Parse() {
    if (Take(kSnapshotMagic.size()) != kSnapshotMagic) Fail("this is not a snapshot of ZooKeeper");
    // ZooKeeper ignores the version and the database id. The checksum shows whether the file has been understood.
    Int();
    Long();
    for (size_t count = Count(); count > 0 && status_.ok(); --count) {
      const znodes::SessionId id = Long();
      snapshot_.tree.AddSession(id, Int());
    }
    acls_[kOpenAclNumber] = snapshot_.tree.Share({});
    for (size_t count = Count(); count > 0 && status_.ok(); --count) ParseAcl();
    for (std::string path = String(); path != "/" && status_.ok(); path = String()) ParseNode(path);
    const uint32_t checksum = checksum_;
    CheckSeal(checksum, Take(kSealBytes));
    if (snapshot_.tree.nodes().empty()) Fail("the root node is missing");
    ParseOptionalSections();
    if (!status_.ok()) return status_;
    return std::move(snapshot_);
  }

 private:
  // Records the first error. An error of the stream takes precedence over `why`, because damaged compressed data
  // looks like a truncated file to the parser.
  void Fail(const std::string& why) {
    if (!status_.ok()) return;
    status_ = stream_.status().ok() ? absl::DataLossError(why) : stream_.status();
    if (!absl::IsDataLoss(status_)) return;
    status_ = absl::DataLossError(absl::StrCat(path_, ", ", stream_.is_compressed() ? "uncompressed " : "", "offset ",
                                               field_offset_, ": ", status_.message()));
  }

  std::string_view Take(size_t count) {
    if (!status_.ok()) return {};
    field_offset_ = stream_.offset();
    const std::string_view bytes = stream_.Take(count);
    checksum_ = ExtendAdler32(checksum_, bytes);
    if (bytes.size() == count) return bytes;
    Fail("the file is truncated");
    return {};
  }

  int32_t Int() { return znodes::JuteReader(Take(sizeof(int32_t))).Int(); }
  int64_t Long() { return znodes::JuteReader(Take(sizeof(int64_t))).Long(); }

  size_t Count() {
    const int32_t count = Int();
    if (count < 0) Fail(absl::StrCat("the count ", count, " is negative"));
    return static_cast<size_t>(std::max(0, count));
  }

  std::optional<std::string> Buffer() {
    const int32_t length = Int();
    if (length == -1) return std::nullopt;
    if (static_cast<uint32_t>(length) > kRecordBytesMax) Fail(absl::StrCat("the length ", length, " is out of range"));
    return std::string(Take(static_cast<uint32_t>(length)));
  }

  std::string String() { return Buffer().value_or(""); }

  void ParseAcl() {
    const int64_t number = Long();
    size_t count = Count();
    std::string encoded;
    znodes::JuteWriter out(encoded);
    out.Int(static_cast<int32_t>(count));
    for (; count > 0 && status_.ok(); --count) {
      out.Int(Int());
      out.String(String());
      out.String(String());
      if (encoded.size() > kRecordBytesMax) Fail("an ACL is too large");
    }
    if (status_.ok()) acls_[number] = snapshot_.tree.Share(znodes::JuteReader(encoded).Acls());
  }

  // A snapshot stores the root's path as an empty string, because the path "/" marks the end of the node list.
  void ParseNode(const std::string& stored_path) {
    const std::string path = stored_path.empty() ? "/" : stored_path;
    if (!IsWellFormedPath(path)) Fail("a path is malformed");
    Node node{.data = Buffer()};
    if (const auto acl = acls_.find(Long()); acl != acls_.end()) node.acl = acl->second;
    znodes::JuteReader in(Take(kStoredStatBytes));
    node.stat = {.czxid = in.Long(),
                 .mzxid = in.Long(),
                 .ctime = in.Long(),
                 .mtime = in.Long(),
                 .version = in.Int(),
                 .cversion = in.Int(),
                 .aversion = in.Int(),
                 .ephemeral_owner = in.Long(),
                 .pzxid = in.Long()};
    if (path == "/" && node.stat.ephemeral_owner != 0) Fail("the root node has an owner");
    // Ignore the zxids of /zookeeper/config, because each server sets that node's mzxid without a transaction.
    if (path != kConfigPath) Mention(std::max({node.stat.czxid, node.stat.mzxid, node.stat.pzxid}));
    if (status_.ok() && !snapshot_.tree.AddNode(path, std::move(node))) Fail("a node is repeated or has no parent");
  }

  void Mention(znodes::Zxid zxid) { snapshot_.newest_zxid = std::max(snapshot_.newest_zxid, zxid); }

  void CheckSeal(uint32_t checksum, std::string_view seal) {
    znodes::JuteReader in(seal);
    if (in.Long() != checksum || in.String() != "/") Fail("the checksum is wrong");
  }

  // Removes a checksummed section of `size` bytes from the front of `rest`, and returns a reader for its fields.
  znodes::JuteReader TakeSection(std::string_view& rest, size_t size) {
    const std::string_view fields = rest.substr(0, size - kSealBytes);
    const std::string_view seal = rest.substr(fields.size(), kSealBytes);
    checksum_ = ExtendAdler32(checksum_, fields);
    CheckSeal(checksum_, seal);
    checksum_ = ExtendAdler32(checksum_, seal);
    rest.remove_prefix(size);
    field_offset_ += size;
    return znodes::JuteReader(fields);
  }

  // The optional sections have no tags, and each can be disabled, so they are identified by their sizes.
  void ParseOptionalSections() {
    if (!status_.ok()) return;
    field_offset_ = stream_.offset();
    std::string_view rest = stream_.Take(kDigestSectionBytes + kLastZxidSectionBytes + 1);
    if (rest.size() >= kDigestSectionBytes) {
      znodes::JuteReader in = TakeSection(rest, kDigestSectionBytes);
      Mention(in.Long());
      const int32_t version = in.Int();
      snapshot_.matches_digest =
          version == kDigestVersion && static_cast<uint64_t>(in.Long()) == snapshot_.tree.digest();
    }
    if (rest.size() == kLastZxidSectionBytes) Mention(TakeSection(rest, kLastZxidSectionBytes).Long());
    if (!rest.empty() || !stream_.status().ok()) Fail("the section after the nodes is incomplete or unknown");
  }

  const std::string& path_;
  Stream stream_;
  uint64_t field_offset_ = 0;
  uint32_t checksum_ = 1;
  absl::Status status_;
  std::map<int64_t, SharedAcl> acls_;
  Snapshot snapshot_;
};

}  // namespace

bool IsSnapshot(const FileInput& input) {
  return Stream::Decompressing(input).Take(kSnapshotMagic.size()) == kSnapshotMagic;
}

absl::StatusOr<Snapshot> ReadSnapshot(const std::string& path, FileInput input) {
  return SnapshotParser(path, std::move(input)).Parse();
}

}  // namespace lockstep::zookeeper::files
