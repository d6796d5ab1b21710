#include "kvsm/znodes/tables.h"

#include <algorithm>
#include <array>
#include <utility>

#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/path.h"
#include "kvsm/znodes/row_format.h"
#include "kvsm/znodes/schemes.h"

namespace lockstep::znodes {
namespace {

int64_t ClampLogTime(int64_t log_millis) { return std::clamp<int64_t>(log_millis, 0, kClockMillisMax); }

}  // namespace

// A node's cversion (its count of child creations and deletions) equals 2 * children created - current children. As in
// ZooKeeper, the system nodes do not count as created, so the root, with its one system child, starts at -1.
void Tables::AddSystemNodes() {
  for (const std::string_view path : {kRootPath, kSystemPath, kConfigPath, kQuotaPath}) {
    const bool is_config = path == kConfigPath;
    std::string acl;
    JuteWriter(acl).Acls(std::array{Acl{is_config ? kPermitRead : kPermitAll, kAnyone}});
    Node::Pointer node = Node::New(path, NodeKind::kPersistent, "");
    node->acl = tree.acls().Intern(acl);
    node->aversion = is_config ? -1 : 0;
    tree.LoadNode(path == kRootPath ? nullptr : tree.Find(ParentPath(path)), std::move(node));
  }
}

int64_t Tables::ClockAt(int64_t log_millis) const {
  const int64_t elapsed = head.log_millis < 0 ? 0 : std::max<int64_t>(0, ClampLogTime(log_millis) - head.log_millis);
  return std::min(kClockMillisMax, head.clock_millis + elapsed);
}

void Tables::WillChangeHead() {
  if (journal.is_active()) journal.WillChange(kHeadRowName);
}

void Tables::AdvanceClock(int64_t log_millis) {
  WillChangeHead();
  head.clock_millis = ClockAt(log_millis);
  head.log_millis = ClampLogTime(log_millis);
}

void Tables::ReadRow(std::string_view name, std::string& value) const {
  if (name == kHeadRowName) {
    SetHeadValue(head, value);
  } else if (name.starts_with(kTreeTag)) {
    tree.ReadRow(name, value);
  } else {
    sessions.ReadRow(name, value);
  }
}

bool Tables::ScanRows(std::string_view after, RowScanner scanner) const {
  if (after.empty()) {
    std::string value;
    SetHeadValue(head, value);
    if (!scanner(kHeadRowName, value)) return false;
  }
  return sessions.ScanRows(after, scanner) && tree.ScanRows(after, scanner);
}

}  // namespace lockstep::znodes
