// Fills in the page's template. This needs only Abseil, so that programs with a model of their own can link it.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_DRAWING_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_DRAWING_H_

#include <string>

#include "spec/linearizability/check.h"
#include "spec/linearizability/history.h"
#include "spec/linearizability/impasse.h"
#include "spec/linearizability/report/page_content.h"

namespace lockstep::linearizability::report {

// Returns the page's HTML. All texts are data in it, and never markup.
std::string DrawPage(const History& history, const CheckResult& result, const PageContent& content);

// Works like DrawPage for a user-defined model. The operations of `history` are placeholders, which `report` names.
std::string DrawOwnPage(const History& history, Verdict verdict, const OwnReport& report, PageContent content);

}  // namespace lockstep::linearizability::report

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_DRAWING_H_
