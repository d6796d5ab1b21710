// This file implements the options with which `fuzz` and `merge` choose their reports, and writes those reports.
#ifndef LOCKSTEP_CLI_CAMPAIGN_OUTPUT_H_
#define LOCKSTEP_CLI_CAMPAIGN_OUTPUT_H_

#include <string>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "cli/campaign/summary.h"

namespace lockstep::cli {

class CampaignOutput {
 public:
  // Adds the options that select reports to `app`, which must not parse after this object is destroyed.
  void AddOptions(CLI::App& app);

  // Returns an error if a report file cannot be created, so that a long campaign does not run in vain.
  absl::Status CheckPaths() const;

  // Writes the report files, and prints the report. If either cannot be written, prints an error that starts with
  // `verb` (the subcommand's name) and returns false.
  bool Write(const char* verb, const CampaignSummary& summary) const;

 private:
  std::string html_;
  std::string junit_;
  bool json_ = false;
  bool counters_ = false;
  bool no_color_ = false;
};

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_OUTPUT_H_
