// Lockstep::check decides whether a recorded history is linearizable. It needs Abseil.
//
// `HistoryBuilder` collects the clients' requests and responses. `Check` returns the verdict, with a certificate that
// `certificate_checker.h` verifies. `OwnHistory` does the same for your own operations and model, and
// `MakePage` draws its history.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_CHECK_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_CHECK_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "spec/linearizability/certificate_checker.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/own_history.h"
#include "spec/linearizability/report/own_page.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_CHECK_H_
