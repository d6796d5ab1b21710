// These functions format the summary of a campaign as text, JSON or JUnit XML, for both `fuzz` and `merge`.
#ifndef LOCKSTEP_CLI_CAMPAIGN_VERDICT_H_
#define LOCKSTEP_CLI_CAMPAIGN_VERDICT_H_

#include <string>

#include "cli/campaign/summary.h"
#include "cli/terminal.h"

namespace lockstep::cli {

// Summarizes the runs that violated one property, as in "3 seeds (4, 9, 17); the smallest is seed 9, with 120 steps".
std::string GroupLine(const FailureGroup& group);

// Returns a line about the runs that an adapter has not repeated, or an empty string if there are none.
std::string RepetitionNote(const Tally& tally);

// Lists the shards that have seeds left, with one line for each reason, such as "Missing shards (of 8): 2-3,7". The
// result is empty if the summary covers a single shard.
std::string ShardGaps(const CampaignSummary& summary);

// Returns the report for a terminal of `width` columns. If nothing has failed, it says in at most 20 lines what was
// tested, or with `shows_counters`, lists how often each action, fault, goal, promise and excuse occurred.
std::string CampaignText(const CampaignSummary& summary, int width, const Palette& palette,
                         bool shows_counters = false);

// Returns one JSON object on one line. docs/campaigns.md lists its fields.
std::string CampaignJson(const CampaignSummary& summary);

// Returns a test suite with a failed case for each violated property, and a case with an error if the campaign is
// unfinished. If there is neither, it has one case that passed.
std::string CampaignJunit(const CampaignSummary& summary);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_VERDICT_H_
