// SiteHost runs `lockstepd` and its commands for the operator of sim/careless.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_SITE_HOST_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_SITE_HOST_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "server/member/inspection.h"
#include "server/member/member_server.h"
#include "server/sim/member/command_line.h"
#include "server/sim/member/process.h"
#include "sim/careless/site_host.h"

namespace lockstep::sim::member {

class SiteHost final : public careless::SiteHost {
 public:
  // The references outlive the host.
  SiteHost(careless::Site& site, Context& context, uint32_t number);

  // Changes apply from the next start on.
  CommandLine& line() { return line_; }
  bool is_ready() const { return is_ready_; }
  // Returns how many of this host's processes have got through their start.
  int starts() const { return starts_; }
  // These two commands require that the host is halted.
  absl::Status Restore(const std::string& backup);
  server::Inspection Inspect();

  const State* state() override;
  bool Has(const std::string& key) override;
  uint64_t history() override;
  void Shutdown() override;

 private:
  void Start() override;
  void StopProgram() override;
  void RunCommand(const std::function<void(Process&)>& command);
  server::Settings settings() const { return SettingsOf(context_, number_, context_.clusters.front(), line_); }

  Context& context_;
  const server::LogLines log_;
  CommandLine line_;
  std::optional<server::MemberServer> server_;
  bool is_ready_ = false;
  int starts_ = 0;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_SITE_HOST_H_
