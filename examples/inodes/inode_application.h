// InodeApplication runs the inode state machine in the simulator. It provides the reference model and generates
// the clients' operations.
#ifndef LOCKSTEP_EXAMPLES_INODES_INODE_APPLICATION_H_
#define LOCKSTEP_EXAMPLES_INODES_INODE_APPLICATION_H_

#include <algorithm>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "examples/inodes/inode_machine.h"
#include "lockstep/sim.h"

namespace inodes {

// PathModel is the reference model of the inode tree. It maps every existing path directly to its inode id and
// to whether it is a directory, without the inode table and edge table of the real implementation.
class PathModel {
 public:
  std::string Apply(const lockstep::sim::Operation& operation) {
    const std::string& bytes = operation.bytes;
    if (operation.is_question) return Answer(bytes);
    const size_t space = bytes.find(' '), line = bytes.find('\n');
    const std::string word = bytes.substr(0, space), path = bytes.substr(space + 1, line - space - 1);
    if (word == "rename") return Rename(path, bytes.substr(line + 1));
    if (word == "createmany") return CreateMany(path, bytes.substr(line + 1));
    if (word == "delete") return Delete(path);
    return Create(path, word == "mkdir");
  }

 private:
  struct Known {
    int id = 0;
    bool is_directory = false;
  };

  std::string Create(const std::string& path, bool is_directory) {
    if (std::string why = WhyNot(path); !why.empty()) return why;
    if (paths_.contains(path)) return path + " is there";
    paths_[path] = {++last_id_, is_directory};
    return "";
  }

  // Creates the files and directories `names` inside `directory`, in order. If one fails, none is created.
  std::string CreateMany(const std::string& directory, const std::string& names) {
    if (std::string why = WhyNoDirectory(directory); !why.empty()) return why;
    const PathModel before = *this;
    std::istringstream lines(names);
    for (std::string name; std::getline(lines, name);) {
      const bool is_directory = name.ends_with('/');
      if (is_directory) name.pop_back();
      const std::string why = Create((directory == "/" ? "" : directory) + "/" + name, is_directory);
      if (why.empty()) continue;
      *this = before;
      return why;
    }
    return "";
  }

  // Returns the error if an ancestor of `path` is missing or is not a directory, and an empty string otherwise.
  std::string WhyNot(const std::string& path) const {
    for (size_t slash = path.find('/', 1); slash != std::string::npos; slash = path.find('/', slash + 1)) {
      const auto at = paths_.find(path.substr(0, slash));
      if (at == paths_.end()) return path.substr(0, slash) + " is not there";
      if (!at->second.is_directory) return at->first + " is a file";
    }
    return "";
  }

  std::string WhyNoDirectory(const std::string& path) const {
    if (path == "/") return "";
    if (std::string why = WhyNot(path); !why.empty()) return why;
    if (!paths_.contains(path)) return path + " is not there";
    return paths_.at(path).is_directory ? "" : path + " is a file";
  }

  std::string Delete(const std::string& path) {
    if (std::string why = WhyNot(path); !why.empty()) return why;
    if (!paths_.contains(path)) return path + " is not there";
    const auto inside = paths_.lower_bound(path + "/");
    if (inside != paths_.end() && inside->first.starts_with(path + "/")) return path + " is not empty";
    paths_.erase(path);
    return "";
  }

  std::string Rename(const std::string& from, const std::string& to) {
    if (std::string why = WhyNot(from); !why.empty()) return why;
    if (!paths_.contains(from)) return from + " is not there";
    if (to.starts_with(from + "/")) return from + " cannot be moved into itself";
    if (std::string why = WhyNot(to); !why.empty()) return why;
    if (paths_.contains(to)) return to + " is there";
    std::map<std::string, Known> moved;
    for (const auto& [path, known] : paths_) {
      const bool moves = path == from || path.starts_with(from + "/");
      moved[moves ? to + path.substr(from.size()) : path] = known;
    }
    paths_ = std::move(moved);
    return "";
  }

  std::string Answer(const std::string& question) const {
    if (question.starts_with("stat ")) return Stat(question.substr(5));
    if (question.starts_with("path ")) return PathOf(std::stoi(question.substr(5)));
    return List(question);
  }

  std::string Stat(const std::string& path) const {
    if (std::string why = WhyNot(path); !why.empty()) return why;
    if (!paths_.contains(path)) return path + " is not there";
    const Known& known = paths_.at(path);
    return absl::StrCat(known.is_directory ? "directory " : "file ", known.id);
  }

  std::string PathOf(int id) const {
    for (const auto& [path, known] : paths_) {
      if (known.id == id) return path;
    }
    return Error(absl::StrCat("there is no inode ", id));
  }

  std::string List(const std::string& path) const {
    if (std::string why = WhyNoDirectory(path); !why.empty()) return Error(why);
    const std::string inside = path == "/" ? path : path + "/";
    std::string names;
    for (const auto& [each, known] : paths_) {
      if (!each.starts_with(inside) || each.find('/', inside.size()) != std::string::npos) continue;
      absl::StrAppend(&names, names.empty() ? "" : "\n", each.substr(inside.size()), known.is_directory ? "/" : "");
    }
    return names;
  }

  static std::string Error(const std::string& why) {
    return lockstep::sim::TextOf(why.ends_with(" is a file") ? absl::FailedPreconditionError(why)
                                                             : absl::NotFoundError(why));
  }

  std::map<std::string, Known> paths_;
  int last_id_ = kRoot;
};

class InodeApplication : public lockstep::sim::ModelledApplication {
 public:
  std::unique_ptr<lockstep::StateMachine> MakeMachine() override { return std::make_unique<InodeMachine>(); }
  lockstep::sim::Model MakeModel() override { return PathModel(); }

  lockstep::sim::Operation Draw(lockstep::sim::Choices& choices) override {
    using lockstep::sim::Operation;
    const std::string path = DrawPath(choices);
    switch (choices.Below(8)) {
      case 0:
      case 1:
        return Operation::Command("mkdir " + path);
      case 2:
        return Operation::Command("create " + path);
      case 3:
        return Operation::Command("delete " + path);
      case 4:
        return Operation::Command("rename " + path + "\n" + DrawPath(choices));
      default:
        return Operation::Question(choices.Below(2) == 0 ? "/" : path);
    }
  }

  std::string Describe(const lockstep::sim::Operation& operation) override {
    if (operation.is_question) return (operation.bytes.starts_with('/') ? "list " : "") + operation.bytes;
    std::string words = operation.bytes;
    std::replace(words.begin(), words.end(), '\n', ' ');
    return words;
  }

 protected:
  // Returns a random path. It is built from only a few names, so that the clients' operations conflict.
  static std::string DrawPath(lockstep::sim::Choices& choices) {
    std::string path;
    do {
      path += std::string("/") + static_cast<char>('a' + choices.Below(3));
    } while (path.size() < 6 && choices.Below(2) != 0);
    return path;
  }
};

}  // namespace inodes

#endif  // LOCKSTEP_EXAMPLES_INODES_INODE_APPLICATION_H_
