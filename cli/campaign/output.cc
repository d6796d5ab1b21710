#include "cli/campaign/output.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "cli/campaign/html.h"
#include "cli/campaign/verdict.h"
#include "cli/terminal.h"

namespace lockstep::cli {
namespace {

absl::Status CheckReportPath(const char* option, const std::string& path) {
  if (path.empty()) return absl::OkStatus();
  std::error_code ignored;
  const std::filesystem::path directory = std::filesystem::path(path).parent_path() / ".";
  int error = EISDIR;
  if (!std::filesystem::is_directory(path, ignored)) {
    if (access(std::filesystem::exists(path, ignored) ? path.c_str() : directory.c_str(), W_OK) == 0) {
      return absl::OkStatus();
    }
    error = errno;
  }
  return absl::UnavailableError(absl::StrCat("cannot use ", option, "=", path, ": ", std::strerror(error)));
}

bool WriteReportFile(const char* verb, const std::string& path, const std::string& text) {
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  if (!file) std::fprintf(stderr, "%s: cannot write %s: %s\n", verb, path.c_str(), std::strerror(errno));
  return static_cast<bool>(file);
}

}  // namespace

void CampaignOutput::AddOptions(CLI::App& app) {
  app.add_option("--html", html_, "Also write the summary as an HTML page to this file");
  app.add_option("--junit", junit_,
                 "Also write a JUnit XML report to this file, with a test case for each violated property");
  app.add_flag("--json", json_, "Print the summary as one JSON object instead of text");
  app.add_flag("--counters", counters_,
               "Print how often each action, fault, goal and promise was exercised, and each excuse of a check was "
               "taken, instead of an overview");
  app.add_flag("--no-color", no_color_, "Disable coloured output");
}

absl::Status CampaignOutput::CheckPaths() const {
  absl::Status status = CheckReportPath("--html", html_);
  status.Update(CheckReportPath("--junit", junit_));
  return status;
}

bool CampaignOutput::Write(const char* verb, const CampaignSummary& summary) const {
  const bool has_page = !html_.empty() && WriteReportFile(verb, html_, CampaignHtml(summary));
  const bool has_junit = !junit_.empty() && WriteReportFile(verb, junit_, CampaignJunit(summary));
  if (has_page && !json_) std::printf("Page: %s\n", html_.c_str());
  const std::string report =
      json_ ? CampaignJson(summary)
            : CampaignText(summary, TerminalWidth(stdout), PaletteFor(UseColor(stdout, no_color_)), counters_);
  if (std::fwrite(report.data(), 1, report.size(), stdout) != report.size() || std::fflush(stdout) != 0 ||
      std::ferror(stdout) != 0) {
    std::fprintf(stderr, "%s: cannot write to standard output: %s\n", verb, std::strerror(errno));
    return false;
  }
  return (has_page || html_.empty()) && (has_junit || junit_.empty());
}

}  // namespace lockstep::cli
