// This file simulates monitoring tools, which fetch HTTP pages and call gRPC's health check and reflection.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_MONITOR_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_MONITOR_H_

#include <optional>
#include <string>

#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/host.h"

namespace lockstep::sim::member {

// Sends one monitoring request to `host`, and checks the response. The arguments must outlive the run.
void SendMonitoringRequest(Context& context, Api& api, const Host& host);

// Returns the value of the metric `name`, or nothing if `page` lacks it.
std::optional<double> ReadMetric(const std::string& page, const std::string& name);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_MONITOR_H_
