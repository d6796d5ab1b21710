// Users is the naive reference model of access control. Every check scans the permissions one by one.
//
// Tokens are not modelled, because no reply depends on them.
#ifndef LOCKSTEP_KVSM_MODEL_USERS_H_
#define LOCKSTEP_KVSM_MODEL_USERS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "kvsm/command.h"
#include "kvsm/command.pb.h"

namespace lockstep::kvsm::model {

class Users {
 public:
  bool enabled() const { return enabled_; }
  // WantsUser checks that the caller is an authenticated user, WantsRoot that it has the root role, and WantsKeys
  // that it may access every key of a range. They return kNone on success.
  Error WantsUser(const Asker& asker) const;
  Error WantsRoot(const Asker& asker) const;
  Error WantsKeys(const Asker& asker, bool write, const std::string& key, const std::string& end) const;
  // Applies a change to users or roles. The caller has already checked that the sender is allowed to make it.
  Error Change(const proto::ChangeAuth& request);

 private:
  struct User {
    std::set<std::string> roles;
    uint64_t since = 0;  // The password was set at this auth revision.
  };
  using Range = std::pair<std::string, std::string>;  // A Range holds a key and a range end.

  bool enabled_ = false;
  uint64_t revision_ = 1;
  std::map<std::string, User> users_;
  std::map<std::string, std::map<Range, int>> roles_;  // Maps each role and range to a permission type.
};

}  // namespace lockstep::kvsm::model

#endif  // LOCKSTEP_KVSM_MODEL_USERS_H_
