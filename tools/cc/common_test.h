// This precompiled header adds the headers that most tests include to common.h. defs.bzl adds it to every test.
#ifndef LOCKSTEP_TOOLS_CC_COMMON_TEST_H_
#define LOCKSTEP_TOOLS_CC_COMMON_TEST_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/cc/common.h"

#endif  // LOCKSTEP_TOOLS_CC_COMMON_TEST_H_
