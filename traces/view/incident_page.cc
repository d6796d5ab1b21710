#include "traces/view/incident_page.h"

#include "nlohmann/json.hpp"
#include "traces/view/page.h"
#include "traces/view/page_template.h"

namespace lockstep::traces::view {

std::string IncidentPage(const std::string& name, const Timeline& timeline) {
  nlohmann::ordered_json data = {
      {"title", name}, {"from", timeline.from}, {"until", timeline.until}, {"facts", timeline.facts}};
  data["headline"] = {{"hasSuffered", timeline.has_suffered},
                      {"isPartial", timeline.is_partial},
                      {"impact", timeline.impact},
                      {"cause", timeline.cause}};
  for (const char* const list : {"items", "spans", "tracks"}) data[list] = nlohmann::ordered_json::array();
  for (const Timeline::Span& span : timeline.spans)
    data["spans"].push_back({{"lane", span.lane}, {"kind", span.role}, {"from", span.from}, {"until", span.until}});
  for (const Timeline::Track& track : timeline.tracks) {
    data["tracks"].push_back({{"lane", track.lane},
                              {"name", track.name},
                              {"unit", track.unit},
                              {"width", track.width},
                              {"values", track.values}});
  }
  for (const Timeline::Item& item : timeline.items) {
    data["items"].push_back({{"kind", item.kind},
                             {"lane", item.lane},
                             {"label", item.label},
                             {"text", item.text},
                             {"from", item.from},
                             {"until", item.until},
                             {"stepsFrom", item.steps_from},
                             {"stepsUntil", item.steps_until},
                             {"page", item.page}});
  }
  data["pages"] = timeline.pages;
  return Assemble({kIncidentHtml, kIncidentScript}, "incident: " + name, data);
}

}  // namespace lockstep::traces::view
