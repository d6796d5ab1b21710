// This precompiled header holds the headers that most sources include. defs.bzl adds it to every library and program.
#ifndef LOCKSTEP_TOOLS_CC_COMMON_H_
#define LOCKSTEP_TOOLS_CC_COMMON_H_

// Abseil 2022 uses uintptr_t without including its header.
#include <cstdint>

// These are the headers themselves.
#include <absl/container/flat_hash_map.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <google/protobuf/extension_set.h>
#include <google/protobuf/generated_enum_reflection.h>
#include <google/protobuf/generated_message_reflection.h>
#include <google/protobuf/generated_message_util.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#endif  // LOCKSTEP_TOOLS_CC_COMMON_H_
