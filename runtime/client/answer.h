// Answer is the result of a client's request.
#ifndef LOCKSTEP_RUNTIME_CLIENT_ANSWER_H_
#define LOCKSTEP_RUNTIME_CLIENT_ANSWER_H_

#include "runtime/driver/answer.h"

#endif  // LOCKSTEP_RUNTIME_CLIENT_ANSWER_H_
