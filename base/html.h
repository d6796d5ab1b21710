// These functions build an HTML page from a template.
#ifndef LOCKSTEP_BASE_HTML_H_
#define LOCKSTEP_BASE_HTML_H_

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_replace.h"

namespace lockstep {

// Escapes `text` for the content of an element.
inline std::string EscapeMarkup(const std::string& text) {
  return absl::StrReplaceAll(text, {{"<", "&lt;"}, {">", "&gt;"}, {"&", "&amp;"}});
}

// Returns `html` with a text in place of each mark. A text is not searched for further marks.
// Requires: `html` has the marks in the order of `parts`.
inline std::string FillTemplate(std::string_view html,
                                std::initializer_list<std::pair<std::string_view, std::string_view>> parts) {
  std::string page;
  for (const auto& [mark, text] : parts) {
    const size_t at = html.find(mark);
    page.append(html.substr(0, at)).append(text);
    html.remove_prefix(at + mark.size());
  }
  page.append(html);
  return page;
}

}  // namespace lockstep

#endif  // LOCKSTEP_BASE_HTML_H_
