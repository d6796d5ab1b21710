// The pages' texts as the build puts them into the program.
#ifndef LOCKSTEP_TRACES_VIEW_PAGE_TEMPLATE_H_
#define LOCKSTEP_TRACES_VIEW_PAGE_TEMPLATE_H_

#include <string_view>

namespace lockstep::traces::view {

extern const std::string_view kStyle;
extern const std::string_view kTraceHtml;
extern const std::string_view kTraceScript;
extern const std::string_view kCampaignHtml;
extern const std::string_view kCampaignScript;
extern const std::string_view kIncidentHtml;
extern const std::string_view kIncidentScript;
extern const std::string_view kApplicationHtml;
extern const std::string_view kApplicationScript;

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_PAGE_TEMPLATE_H_
