#include "traces/view/page.h"

#include "absl/strings/str_replace.h"
#include "base/html.h"
#include "traces/view/page_template.h"

namespace lockstep::traces::view {
namespace {

// JSON that can stand in a script element: no '<' that could end it.
std::string EmbeddedJson(const nlohmann::ordered_json& json) {
  return absl::StrReplaceAll(json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace),
                             {{"<", "\\u003c"}});
}

}  // namespace

std::string Assemble(const Page& page, const std::string& title, const nlohmann::ordered_json& data) {
  return FillTemplate(page.html, {{"@@TITLE@@", EscapeMarkup(title)},
                                  {"@@STYLE@@", kStyle},
                                  {"@@DATA@@", EmbeddedJson(data)},
                                  {"@@SCRIPT@@", page.script}});
}

}  // namespace lockstep::traces::view
