// This file checks and splits the paths of znodes.
#ifndef LOCKSTEP_KVSM_ZNODES_PATH_H_
#define LOCKSTEP_KVSM_ZNODES_PATH_H_

#include <cstdint>
#include <string_view>

namespace lockstep::znodes {

inline constexpr std::string_view kRootPath = "/";
inline constexpr std::string_view kSystemPath = "/zookeeper";
inline constexpr std::string_view kConfigPath = "/zookeeper/config";
inline constexpr std::string_view kQuotaPath = "/zookeeper/quota";

// Returns true if a node may have this path. A valid path is "/", or a sequence of names that each follow a slash. A
// name is not empty, "." or "..", and is UTF-8 without control characters, U+D800 to U+F8FF, or anything above U+FFEF.
bool IsValidPath(std::string_view path);

// Returns true for the four nodes that always exist: /, /zookeeper, /zookeeper/config and /zookeeper/quota.
bool IsSystemPath(std::string_view path);

// Returns what precedes the last slash, or "/" if that is empty. Requires: `path` contains a slash.
std::string_view ParentPath(std::string_view path);

// Returns the number of components in a valid path.
uint32_t DepthOf(std::string_view path);

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_PATH_H_
