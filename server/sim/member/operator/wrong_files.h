// This file starts members on files that docs/operations/incidents.md calls refused. Most refusals have a second check
// behind them, so the members that could object are down, or the files lack what that check needs. It also
// tries the recoveries from copies and from a lone member's files that must work.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_WRONG_FILES_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_WRONG_FILES_H_

#include <deque>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "server/sim/member/context.h"
#include "server/sim/member/operator/site_host.h"
#include "sim/careless/site.h"

namespace lockstep::sim::member {

// Runs `etcdctl snapshot save` against one server, and returns the file.
using SaveBackup = std::function<absl::StatusOr<std::string>(const SiteHost&)>;

// Implements Site::ProvokeRefusals. `backup` may be empty.
void StartOnWrongFiles(careless::Site& site, Context& context, std::deque<SiteHost>& servers,
                       const std::function<std::string()>& write, const SaveBackup& save, const std::string& backup);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_WRONG_FILES_H_
