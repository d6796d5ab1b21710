// This file defines the flags with which the operator starts a simulated member, and the settings that they stand for.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_COMMAND_LINE_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_COMMAND_LINE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "server/member/settings.h"
#include "server/sim/member/context.h"

namespace lockstep::sim::member {

inline constexpr const char* kDataDirectory = "data";
inline constexpr const char* kNodeDirectory = "data/member";
inline constexpr const char* kLogPath = "data/member/log";
inline constexpr const char* kRosterPath = "data/member/testimonies";
inline constexpr const char* kRefusalPath = "data/member/refused";
// Every simulated host has this file, outside its simulated disk.
inline constexpr const char* kJwtKeyPath = "/etc/jwt.pem";
inline constexpr const char* kTrustedOrigin = "http://console.example";

struct CommandLine {
  std::vector<uint32_t> initial_cluster;  // Lists the numbers of the initial servers.
  bool joins = false;
  bool uses_disk_engine = false;
  bool forces_new_cluster = false;
  bool is_old_release = false;  // The member supports only Tuning::old_release_version.
  bool is_observer = false;
};

std::string PeerUrl(uint32_t server);
// Each cluster has its own client port, so that a request can only reach the cluster that it is meant for. All clusters
// share the peer URLs and the initial cluster token.
std::string ClientAddress(uint32_t server, const ClusterRecord& cluster);
std::string ZooKeeperAddress(uint32_t server, const ClusterRecord& cluster);
std::string MetricsAddress(uint32_t server);
std::string AdminServerAddress(uint32_t server);

bool HasZooKeeperPort(const Context& context, uint32_t server, const CommandLine& line);

// Returns how often an idle watch reports its progress in a calm run.
inline int64_t ProgressNotifyMicros(const Scenario& scenario) { return scenario.election_timeout_micros; }

server::Settings SettingsOf(const Context& context, uint32_t server, const ClusterRecord& cluster,
                            const CommandLine& line);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_COMMAND_LINE_H_
