#include "cli/adapter_arguments.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "cli/campaign/report.h"
#include "cli/escape.h"
#include "cli/stacks/stacks.h"
#include "extras/adapters/adapter_runner.h"
#include "extras/adapters/findings.h"

namespace lockstep::cli {

CLI::Option* AdapterArguments::AddOptions(CLI::App& app, bool can_waive) {
  CLI::Option* const adapter =
      app.add_option("--adapter", command,
                     "Run each node as this shell command, which speaks the adapter protocol (docs/adapters.md)")
          ->type_name("COMMAND")
          ->check([](const std::string& text) { return text.empty() ? "expected a command" : ""; });
  if (can_waive) {
    app.add_option("--waive", waived, "With --adapter: do not check these properties (a comma-separated list)")
        ->needs(adapter);
  }
  app.add_flag("--new-processes", new_processes, "With --adapter: start a process for each boot, despite `reuse`")
      ->needs(adapter);
  app.add_option("--patience", patience_seconds,
                 "With --adapter: a process hangs if a response takes this many seconds")
      ->check(CLI::Range(0.1, 86'400.0).description(""))
      ->capture_default_str()
      ->needs(adapter);
  return adapter;
}

absl::StatusOr<std::shared_ptr<sim::adapter::Adapter>> AdapterArguments::Open() const {
  sim::adapter::AdapterOptions options{command, absl::StrSplit(waived, ',', absl::SkipEmpty()), new_processes,
                                       patience_seconds};
  std::vector<std::string> waivable;
  for (const sim::adapter::PortableProperty& property : sim::adapter::PortableProperties()) {
    if (property.severity != sim::adapter::PortableProperty::Severity::kFatal) waivable.emplace_back(property.name);
  }
  for (const std::string& name : options.waived) {
    if (std::ranges::contains(waivable, name)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("--waive: '", name, "' cannot be waived; these can: ", absl::StrJoin(waivable, ", ")));
  }
  return sim::adapter::Adapter::Open(std::move(options));
}

absl::StatusOr<Program> AdapterArguments::ProgramForTrace(const Program& program, const std::string& path,
                                                          const traces::proto::Header& header) const {
  if (!header.has_adapter()) {
    if (program.NeedsAdapter()) {
      return absl::InvalidArgumentError(
          path + " is not a run of an adapter; use the program that wrote it, such as `lockstep`, without --adapter");
    }
    if (command.empty()) return program;
    return absl::InvalidArgumentError(path + " is not a run of an adapter; leave out --adapter");
  }
  if (command.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, " is a run of an adapter, and a command in a file is not run unasked. If you trust it, add",
                     " --adapter=", ShellWord(header.adapter().command())));
  }
  AdapterArguments recorded = *this;
  recorded.waived = header.adapter().waived();
  const absl::StatusOr<std::shared_ptr<sim::adapter::Adapter>> adapter = recorded.Open();
  if (!adapter.ok()) return adapter.status();
  if (const std::string& greeting = (*adapter)->greeting().line; greeting != header.adapter().greeting()) {
    std::fprintf(stderr, "Note: the trace is of the adapter \"%s\", and this one is \"%s\".\n",
                 header.adapter().greeting().c_str(), greeting.c_str());
  }
  return WithAdapter(program, *adapter);
}

Program WithAdapter(Program program, const std::shared_ptr<sim::adapter::Adapter>& adapter) {
  traces::proto::Adapter& record = program.recorder.adapter.emplace();
  record.set_command(ValidUtf8(adapter->options().command));
  record.set_greeting(adapter->greeting().line);
  record.set_waived(absl::StrJoin(adapter->options().waived, ","));
  program.recorder.run = sim::adapter::AdapterRunner(adapter);
  program.stack = sim::AdapterStack().id;
  return program;
}

std::string AdapterOption(const Program& program) {
  return program.recorder.adapter ? " --adapter=" + ShellWord(program.recorder.adapter->command()) : "";
}

}  // namespace lockstep::cli
