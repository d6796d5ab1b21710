// The summary of a campaign as an HTML page, for `--html`.
#ifndef LOCKSTEP_CLI_CAMPAIGN_HTML_H_
#define LOCKSTEP_CLI_CAMPAIGN_HTML_H_

#include <string>

#include "cli/campaign/summary.h"

namespace lockstep::cli {

// Returns the self-contained page.
std::string CampaignHtml(const CampaignSummary& summary);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_HTML_H_
