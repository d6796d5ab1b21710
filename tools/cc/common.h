// This precompiled header holds the headers that most sources include. defs.bzl adds it to every library and program.
#ifndef LOCKSTEP_TOOLS_CC_COMMON_H_
#define LOCKSTEP_TOOLS_CC_COMMON_H_

// Abseil 2022 uses uintptr_t without including its header.
#include <cstdint>

// Most standard headers include <format>, whose formatters every translation unit then instantiates, used or not. That
// takes more than half a second. libstdc++ exports these two instances, but declares them only for C++20.
#include <format>
namespace std::__format {
extern template _Sink_iter<char> __do_vformat_to<char, 1>(_Sink_iter<char>, string_view, format_context&);
extern template _Sink_iter<wchar_t> __do_vformat_to<wchar_t, 1>(_Sink_iter<wchar_t>, wstring_view, wformat_context&);
}  // namespace std::__format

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
