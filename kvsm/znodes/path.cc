#include "kvsm/znodes/path.h"

#include <algorithm>

namespace lockstep::znodes {
namespace {

// Removes a UTF-8 character of two or three bytes from the front of `name`. Returns false if there is none, if its
// encoding is overlong, or if a znode's name may not contain it.
bool TakeWideCharacter(std::string_view& name) {
  const auto first = static_cast<unsigned char>(name.front());
  const size_t size = (first & 0xe0) == 0xc0 ? 2 : (first & 0xf0) == 0xe0 ? 3 : 0;
  if (size == 0 || size > name.size()) return false;
  uint32_t code = first & (size == 2 ? 0x1f : 0x0f);
  for (const char byte : name.substr(1, size - 1)) {
    if ((byte & 0xc0) != 0x80) return false;
    code = code << 6 | (byte & 0x3f);
  }
  name.remove_prefix(size);
  if (size == 2) return code >= 0xa0;
  return (code >= 0x800 && code < 0xd800) || (code > 0xf8ff && code < 0xfff0);
}

bool IsValidName(std::string_view name) {
  if (name.empty() || name == "." || name == "..") return false;
  while (!name.empty()) {
    const auto byte = static_cast<unsigned char>(name.front());
    if (byte >= 0x20 && byte < 0x7f) {
      name.remove_prefix(1);
    } else if (!TakeWideCharacter(name)) {
      return false;
    }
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
