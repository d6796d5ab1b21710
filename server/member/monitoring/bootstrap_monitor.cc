#include "server/member/monitoring/bootstrap_monitor.h"

#include <algorithm>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "runtime/group/bootstrap/founder.h"
#include "server/etcd/service/member_id.h"
#include "server/member/join.h"

namespace lockstep::server {

void BootstrapMonitor::OnFounding(const absl::Status& status) {
  if (status.ok()) {
    why_unavailable_.clear();
    return log_.Info("bootstrap complete: all initial members have made contact");
  }
  env_.scheduler().RunAfter(0, lifetime_.Guard([this, status] { ReportMissingFounders(status); }));
}

void BootstrapMonitor::ReportMissingFounders(const absl::Status& why) {
  const runtime::NodeStatus node = status_();
  const bool takes_part = node.founding.ok();
  if (!takes_part) why_unavailable_ = std::string(why.message());
  if (takes_part && absl::IsDataLoss(why)) {
    return log_.Warn("identity check failed",
                     {{"why", std::string(why.message())},
                      {"next",
                       "if that leaves no majority, stop all members, and run 'lockstepd inspect' on their "
                       "directories: it says where to use --force-new-cluster"}});
  }
  if (!absl::IsUnavailable(why)) {
    return log_.Warn(takes_part ? "identity check failed" : "refused an initial member",
                     {{"why", std::string(why.message())}});
  }
  if (takes_part) return;
  std::vector<std::string> names;
  for (const ListedMember& founder : Founders(settings_, book_.record())) {
    if (!std::ranges::contains(node.awaited, NodeOf(founder.id))) continue;
    names.push_back(founder.name.empty() ? book_.NameOf(NodeOf(founder.id)) : founder.name);
  }
  const std::string awaited = absl::StrJoin(names, ",");
  if (absl::StartsWith(why.message(), runtime::Founder::kNotFormed))
    why_unavailable_ = absl::StrCat(runtime::Founder::kNotFormed, ": waiting for ", awaited);
  log_.Info("waiting for founders", {{"members", awaited}, {"why", std::string(why.message())}});
}

std::string BootstrapMonitor::apart() const {
  return env_.clock().ReadMonotonic().micros > wait_deadline_micros_ ? why_unavailable_ : "";
}

}  // namespace lockstep::server
