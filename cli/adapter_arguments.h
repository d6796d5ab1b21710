// AdapterArguments holds the options with which `fuzz`, `conform`, `replay` and `shrink` run an adapter.
#ifndef LOCKSTEP_CLI_ADAPTER_ARGUMENTS_H_
#define LOCKSTEP_CLI_ADAPTER_ARGUMENTS_H_

#include <memory>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/status/statusor.h"
#include "cli/program.h"
#include "extras/adapters/adapter.h"
#include "traces/trace.pb.h"

namespace lockstep::cli {

struct AdapterArguments {
  std::string command;
  std::string waived;  // This is a comma-separated list of properties.
  bool new_processes = false;
  double patience_seconds = sim::adapter::AdapterOptions().patience_seconds;

  // Adds --adapter and the options that depend on it. Only a verb that makes new runs `can_waive`; a trace has its own
  // list.
  CLI::Option* AddOptions(CLI::App& app, bool can_waive);
  absl::StatusOr<std::shared_ptr<sim::adapter::Adapter>> Open() const;
  // Returns the program that can run the trace at `path` again: `program` itself, unless the trace is of an adapter.
  // The command in a trace is never run, because the trace may come from anyone.
  absl::StatusOr<Program> ProgramForTrace(const Program& program, const std::string& path,
                                          const traces::proto::Header& header) const;
};

// Returns `program` with the runner of `adapter`.
Program WithAdapter(Program program, const std::shared_ptr<sim::adapter::Adapter>& adapter);

// Returns " --adapter=COMMAND" for a command line, or an empty string if `program` runs no adapter.
std::string AdapterOption(const Program& program);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_ADAPTER_ARGUMENTS_H_
