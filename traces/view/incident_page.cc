#include "traces/view/incident_page.h"

#include "nlohmann/json.hpp"
#include "traces/view/page.h"
#include "traces/view/page_template.h"

namespace lockstep::traces::view {

std::string IncidentPage(const std::string& name, const Timeline& timeline) {
  nlohmann::ordered_json data = {
      {"title", name}, {"from", timeline.from}, {"until", timeline.until}, {"facts", timeline.facts}};
  data["items"] = nlohmann::ordered_json::array();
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
