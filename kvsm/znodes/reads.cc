#include "kvsm/znodes/reads.h"

#include "kvsm/znodes/acl.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/path.h"

namespace lockstep::znodes {
namespace {

// Copying this many znode names into a response counts as one unit of work (kvsm/work.h).
constexpr int32_t kNamesPerUnit = 8;

// A Listing appends a vector of strings to a response, and stops soon after the response has become too large.
class Listing {
 public:
  Listing(kvsm::Work& work, size_t bytes_max, std::string& out)
      : work_(work), bytes_max_(bytes_max), out_(out), start_(out.size()) {
    JuteWriter(out_).Int(0);
  }

  // Appends `name`. Returns true if the response has room for more names.
  bool Add(std::string_view name) {
    JuteWriter(out_).String(name);
    if (++count_ % kNamesPerUnit == 0) work_.Spend(1);
    return out_.size() - start_ <= bytes_max_;
  }
  void Finish() { JuteWriter(out_).PatchInt(start_, count_); }

 private:
  kvsm::Work& work_;
  const size_t bytes_max_;
  std::string& out_;
  const size_t start_;
  int32_t count_ = 0;
};

void AppendChildren(const Tree& tree, const Node& parent, Listing listing) {
  const size_t prefix_size = parent.depth() == 0 ? 1 : parent.path().size() + 1;
  tree.ScanChildren(parent, [&](const Node& child) { return listing.Add(child.path().substr(prefix_size)); });
  listing.Finish();
}

// The prefix is matched as text, not as a path, so "/a" matches "/ab". A prefix that is blank or just a slash matches
// every node.
void AppendEphemerals(const Tree& tree, SessionId session, std::string_view prefix, Listing listing) {
  std::string_view trimmed = prefix;
  while (!trimmed.empty() && static_cast<unsigned char>(trimmed.front()) <= ' ') trimmed.remove_prefix(1);
  while (!trimmed.empty() && static_cast<unsigned char>(trimmed.back()) <= ' ') trimmed.remove_suffix(1);
  if (trimmed.empty() || trimmed == kRootPath) prefix = "";
  tree.ScanEphemerals(session, prefix, [&](const Node& node) { return listing.Add(node.path()); });
  listing.Finish();
}

bool IsNodeRead(OpCode op) {
  return op == OpCode::kExists || op == OpCode::kGetData || op == OpCode::kGetAcl || op == OpCode::kGetChildren ||
         op == OpCode::kGetChildren2 || op == OpCode::kGetAllChildrenNumber;
}

// Reads do not validate the path, because an invalid path simply matches no znode.
Error ReadNode(const Tree& tree, kvsm::Work& work, const Operation& read, Identities identities, size_t bytes_max,
               std::string& out) {
  const Node* const node = FindForRead(tree, read.path);
  if (node == nullptr) {
    const bool has_nul = read.path.contains('\0');
    return read.op == OpCode::kExists && has_nul ? Error::kBadArguments : Error::kNoNode;
  }
  const int32_t granted = GrantedPermissions(node->acl.list(), identities);
  work.Spend(node->acl.list().size() / kNamesPerUnit);
  if ((granted & (read.op == OpCode::kGetAcl ? kPermitRead | kPermitAdmin : kPermitRead)) == 0) return Error::kNoAuth;

  JuteWriter writer(out);
  switch (read.op) {
    case OpCode::kGetData:
      if (node->data_size() > bytes_max) return Error::kMarshallingError;
      writer.Buffer(node->data());
      break;
    case OpCode::kGetAcl:
      if ((granted & kPermitAdmin) != 0) {
        out.append(node->acl.encoded());
      } else {
        AppendMaskedAcl(node->acl.list(), out);
      }
      break;
    case OpCode::kGetChildren:
    case OpCode::kGetChildren2:
      AppendChildren(tree, *node, Listing(work, bytes_max, out));
      if (read.op == OpCode::kGetChildren) return Error::kOk;
      break;
    case OpCode::kGetAllChildrenNumber:
      // As in ZooKeeper, the count for an empty path is that of the root's descendants plus one for the root itself.
      writer.Int((node->branch == nullptr ? 0 : node->branch->descendant_count) + (read.path.empty() ? 1 : 0));
      return Error::kOk;
    default:
      break;
  }
  writer.NodeStat(node->stat());
  return Error::kOk;
}

}  // namespace

const Node* FindForRead(const Tree& tree, std::string_view path) { return tree.Find(path.empty() ? kRootPath : path); }

Error ExecuteRead(const Tree& tree, kvsm::Work& work, const Operation& read, SessionId session, Identities identities,
                  size_t bytes_max, std::string& out) {
  const size_t start = out.size();
  Error error = Error::kOk;
  if (IsNodeRead(read.op)) {
    error = ReadNode(tree, work, read, identities, bytes_max, out);
  } else if (read.op == OpCode::kGetEphemerals) {
    AppendEphemerals(tree, session, read.path, Listing(work, bytes_max, out));
  } else {
    error = Error::kUnimplemented;
  }
  work.SpendBytes(out.size() - start);
  if (out.size() - start > bytes_max) error = Error::kMarshallingError;
  if (error != Error::kOk) out.resize(start);
  return error;
}

}  // namespace lockstep::znodes
