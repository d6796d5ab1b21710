#include "examples/inodes/inode_tree.h"

#include <set>

#include "absl/strings/str_cat.h"

namespace inodes {
namespace {

absl::Status NotThere(std::string_view path) {
  return absl::NotFoundError(absl::StrCat(std::string(path), " is not there"));
}
absl::Status IsThere(std::string_view path) {
  return absl::AlreadyExistsError(absl::StrCat(std::string(path), " is there"));
}

bool IsName(std::string_view name) {
  return !name.empty() && name != "." && name != ".." &&
         name.find_first_of(std::string_view("\0\n/", 3)) == std::string_view::npos;
}

}  // namespace

absl::StatusOr<Entry> InodeTree::Find(std::string_view path) const {
  if (path == "/") return Entry{kRoot, true};
  const auto edge = FindEdge(path);
  if (!edge.ok()) return edge.status();
  const Entry entry = store_.Find(edge->first, edge->second);
  if (entry.id == 0) return NotThere(path);
  return entry;
}

// Only each path's last component is prefetched, because its ancestors are read often and are usually cached.
void InodeTree::Expect(const std::vector<std::string_view>& paths) const {
  std::vector<Edge> edges;
  for (const std::string_view path : paths) {
    if (const auto edge = FindEdge(path); edge.ok()) edges.push_back(*edge);
  }
  store_.Expect(edges);
}

absl::StatusOr<InodeId> InodeTree::FindDirectory(std::string_view path) const {
  const auto entry = Find(path);
  if (!entry.ok()) return entry.status();
  if (!entry->is_directory) return absl::FailedPreconditionError(absl::StrCat(std::string(path), " is a file"));
  return entry->id;
}

absl::StatusOr<InodeTree::Edge> InodeTree::FindEdge(std::string_view path) const {
  const size_t slash = path.rfind('/');
  const std::string_view name = path.substr(slash + 1);
  if (!path.starts_with('/') || !IsName(name)) {
    return absl::InvalidArgumentError(absl::StrCat("'", std::string(path), "' is not a valid path"));
  }
  const auto parent = FindDirectory(slash == 0 ? "/" : path.substr(0, slash));
  if (!parent.ok()) return parent.status();
  return Edge{*parent, name};
}

bool InodeTree::IsEmpty(InodeId directory) const {
  bool is_empty = true;
  store_.Scan(directory, [&is_empty](std::string_view, const Entry&) { return is_empty = false; });
  return is_empty;
}

absl::StatusOr<InodeId> InodeTree::Add(std::string_view path, bool is_directory) {
  if (path == "/") return IsThere(path);
  const auto edge = FindEdge(path);
  if (!edge.ok()) return edge.status();
  if (store_.Find(edge->first, edge->second).id != 0) return IsThere(path);
  const InodeId id = store_.TakeIds(1);
  store_.Add(edge->first, edge->second, {id, is_directory});
  return id;
}

absl::Status InodeTree::CreateMany(std::string_view directory, const std::vector<std::string_view>& names) {
  const auto parent = FindDirectory(directory);
  if (!parent.ok()) return parent.status();
  std::vector<std::pair<std::string_view, Entry>> entries;
  entries.reserve(names.size());
  // No name can already exist in an empty directory, and names in ascending order cannot repeat. In those cases the
  // checks for duplicates are skipped.
  const bool is_empty = IsEmpty(*parent);
  bool in_order = true;
  for (const std::string_view each : names) {
    const bool is_directory = each.ends_with('/');
    const std::string_view name = each.substr(0, each.size() - (is_directory ? 1 : 0));
    if (!IsName(name)) return absl::InvalidArgumentError(absl::StrCat("'", std::string(each), "' is not a valid name"));
    in_order = in_order && (entries.empty() || entries.back().first < name);
    entries.emplace_back(name, Entry{0, is_directory});
  }
  std::set<std::string_view> before;
  for (const auto& [name, entry] : entries) {
    if ((is_empty || store_.Find(*parent, name).id == 0) && (in_order || before.insert(name).second)) continue;
    return IsThere(absl::StrCat(directory == "/" ? "" : std::string(directory), "/", std::string(name)));
  }
  if (entries.empty()) return absl::OkStatus();
  InodeId id = store_.TakeIds(entries.size());
  for (auto& [name, entry] : entries) {
    entry.id = id++;
    store_.Add(*parent, name, entry);
  }
  return absl::OkStatus();
}

absl::Status InodeTree::Rename(std::string_view from, std::string_view to) {
  const auto old_edge = FindEdge(from);
  if (!old_edge.ok()) return old_edge.status();
  const Entry entry = store_.Find(old_edge->first, old_edge->second);
  if (entry.id == 0) return NotThere(from);
  if (to.size() > from.size() && to.starts_with(from) && to[from.size()] == '/') {
    return absl::InvalidArgumentError(absl::StrCat(std::string(from), " cannot be moved into itself"));
  }
  const auto new_edge = FindEdge(to);
  if (!new_edge.ok()) return new_edge.status();
  if (store_.Find(new_edge->first, new_edge->second).id != 0) return IsThere(to);
  store_.Remove(old_edge->first, old_edge->second, entry);
  store_.Add(new_edge->first, new_edge->second, entry);
  return absl::OkStatus();
}

absl::Status InodeTree::Delete(std::string_view path) {
  const auto edge = FindEdge(path);
  if (!edge.ok()) return edge.status();
  const Entry entry = store_.Find(edge->first, edge->second);
  if (entry.id == 0) return NotThere(path);
  if (entry.is_directory && !IsEmpty(entry.id)) {
    return absl::FailedPreconditionError(absl::StrCat(std::string(path), " is not empty"));
  }
  store_.Remove(edge->first, edge->second, entry);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> InodeTree::List(std::string_view path) const {
  const auto directory = FindDirectory(path);
  if (!directory.ok()) return directory.status();
  std::vector<std::string> names;
  store_.Scan(*directory, [&names](std::string_view name, const Entry& entry) {
    names.emplace_back(name).append(entry.is_directory ? "/" : "");
    return true;
  });
  return names;
}

absl::StatusOr<std::string> InodeTree::PathOf(InodeId id) const {
  if (id == kRoot) return "/";
  std::string path;
  for (InodeId at = id; at != kRoot;) {
    const auto inode = store_.Get(at);
    if (!inode.has_value()) return absl::NotFoundError(absl::StrCat("there is no inode ", id));
    path = absl::StrCat("/", inode->name, path);
    at = inode->parent;
  }
  return path;
}

}  // namespace inodes
