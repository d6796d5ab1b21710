// This file starts members on files that docs/operations/incidents.md calls refused. Most refusals have a second check
// behind them, so the members that could object are down, or the files lack what that check needs.
#ifndef LOCKSTEP_SIM_MEMBER_OPERATOR_WRONG_FILES_H_
#define LOCKSTEP_SIM_MEMBER_OPERATOR_WRONG_FILES_H_

#include <deque>
#include <functional>
#include <string>

#include "sim/careless/site.h"
#include "sim/member/context.h"
#include "sim/member/operator/site_host.h"

namespace lockstep::sim::member {

// Implements Site::ProvokeRefusals. `backup` may be empty.
void StartOnWrongFiles(careless::Site& site, Context& context, std::deque<SiteHost>& servers,
                       const std::function<std::string()>& write, const std::string& backup);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_OPERATOR_WRONG_FILES_H_
