#include "kvsm/znodes/path.h"

#include <utf8.h>

#include <algorithm>

namespace lockstep::znodes {
namespace {

bool IsAllowedInName(uint32_t code) {
  return (code >= 0x20 && code < 0x7f) || (code >= 0xa0 && code < 0xd800) || (code > 0xf8ff && code < 0xfff0);
}

bool IsValidName(std::string_view name) {
  if (name.empty() || name == "." || name == ".." || !utf8::is_valid(name)) return false;
  for (auto at = name.begin(); at != name.end();) {
    if (!IsAllowedInName(utf8::unchecked::next(at))) return false;
  }
  return true;
}

}  // namespace

bool IsValidPath(std::string_view path) {
  if (path == kRootPath) return true;
  if (!path.starts_with('/')) return false;
  while (!path.empty()) {
    const std::string_view name = path.substr(1, path.find('/', 1) - 1);
    if (!IsValidName(name)) return false;
    path.remove_prefix(1 + name.size());
  }
  return true;
}

bool IsSystemPath(std::string_view path) {
  return path == kRootPath || path == kSystemPath || path == kConfigPath || path == kQuotaPath;
}

std::string_view ParentPath(std::string_view path) {
  const size_t slash = path.rfind('/');
  return slash == 0 ? kRootPath : path.substr(0, slash);
}

uint32_t DepthOf(std::string_view path) {
  return path == kRootPath ? 0 : static_cast<uint32_t>(std::ranges::count(path, '/'));
}

}  // namespace lockstep::znodes
