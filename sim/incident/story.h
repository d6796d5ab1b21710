// Story writes the incident report for an operator: the leaders, the cause of each election, the phases of the longest
// outage, and the requests with an unknown outcome.
#ifndef LOCKSTEP_SIM_INCIDENT_STORY_H_
#define LOCKSTEP_SIM_INCIDENT_STORY_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/incident/coverage.h"
#include "sim/incident/diagnosis.h"
#include "sim/incident/forced_restart.h"
#include "sim/incident/impact.h"
#include "sim/incident/incident.h"
#include "sim/incident/leadership.h"
#include "sim/incident/story_lines.h"

namespace lockstep::sim {

class Story final : public IncidentObserver {
 public:
  explicit Story(std::function<void(const StoryLine&)> emit) : lines_(std::move(emit)) {}

  void OnBegin(const std::shared_ptr<const Background>& background) override { background_ = background; }
  void OnMoment(const Happened& happened) override;
  void OnDifference(size_t member, const Difference& difference) override;
  void OnFinding(const Finding& finding) override;
  void OnEnd() override;

  const std::vector<Reign>& reigns() const { return leadership_.reigns(); }
  const std::vector<Pause>& outages() const { return leadership_.outages(); }
  const std::optional<Pause>& longest_pause() const { return leadership_.longest(); }
  const std::vector<ForcedRestart>& forced_restarts() const { return forced_restarts_; }
  // These two require that the incident has begun.
  const Background& background() const { return *background_; }
  const MemberNames& names() const { return background_->survey.names; }
  // These three are complete after OnEnd.
  const Diagnosis& diagnosis() const { return diagnosis_; }
  const Impact& impact() const { return impact_; }
  Impact::Headline headline() const { return impact_.Summarize(diagnosis_, coverage_, outages(), *background_); }

  uint64_t unknown_requests() const { return unknown_requests_; }

 private:
  struct View {
    NodeId id;
    int64_t last_micros = 0;   // Holds the time of the member's last event.
    NodeId heard;              // This is the leader from which the member last received a message.
    int64_t heard_micros = 0;  // The member last heard from a leader at this time.
    int64_t campaign_micros = 0;
    size_t open_proposals = 0;
    int64_t led_micros = 0;                // The member last stopped being the leader at this time.
    std::map<NodeId, std::string> losses;  // This has the last reason for each connection that is still lost.
  };

  void AddLine(const char* kind, const std::string& words);
  std::string Name(NodeId id) const { return names().Of(id); }
  void ReportJumps();
  void RecordLeaderContact(const Happened& happened);
  void ReportStart(const Happened& happened);
  void ReportStep(const Happened& happened);
  void ReportCampaign(const Happened& happened);
  void ReportElected(const Happened& happened);
  void ReportDeposed(const Happened& happened);
  void ReportOutcomes(const Happened& happened);
  void ReportOutage(const Pause& outage);
  void ReportForced(const ForcedRestart& restart);
  void ReportNote(const traces::proto::Note& note);

  StoryLines lines_;
  std::shared_ptr<const Background> background_;
  size_t told_clocks_ = 0;  // This many of the background's findings about clocks have been told.
  std::map<size_t, View> views_;
  View* view_ = nullptr;  // Points to the member whose event is being reported.
  int64_t now_ = 0;
  Leadership leadership_;
  Diagnosis diagnosis_;
  Coverage coverage_;
  Impact impact_;
  ForcedRestarts forced_;
  std::vector<ForcedRestart> forced_restarts_;
  bool has_reported_former_cluster_ = false;
  uint64_t unknown_requests_ = 0;
};

// Returns text like "member 1, which led, was paused; members 1 and 2 were down or paused".
std::string CauseText(const Pause& outage, const MemberNames& names);
// Returns text like "at most 1.25 s".
std::string LengthText(const Pause& outage);
// Returns text like "was forced to continue alone ...: 3 committed entries (8 to 10) are lost".
std::string LossText(const ForcedRestart& restart);

// This text replaces a duration that no clock has measured.
inline constexpr const char* kUnknownTime = "an unknown time";
// Formats a time in UTC, like "2026-12-19 03:12:04.123456".
std::string TimeText(int64_t micros);
// Formats a time in UTC, like "03:12:04".
std::string TimeOfDayText(int64_t micros);
// Returns `text` with its first letter in upper case.
std::string Capitalized(std::string text);
// Formats a duration, like "812 ms" or "1.25 s".
std::string DurationText(int64_t micros);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_STORY_H_
