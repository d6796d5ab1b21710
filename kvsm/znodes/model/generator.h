// Generator produces random ZooKeeper requests from a seed. It uses only a few znode names and version numbers, so that
// requests often conflict.
#ifndef LOCKSTEP_KVSM_ZNODES_MODEL_GENERATOR_H_
#define LOCKSTEP_KVSM_ZNODES_MODEL_GENERATOR_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/znodes/model/model.h"
#include "kvsm/znodes/protocol.h"
#include "kvsm/znodes/request.h"

namespace lockstep::znodes::model {

struct GeneratorOptions {
  std::string root;          // Well-formed paths start with this prefix. It is empty, or a path such as "/a".
  int odd_percent = 5;       // This share of the paths, modes, TTLs and ACLs is malformed or a corner case.
  int guarded_percent = 15;  // This share of the ACLs restricts access.
};

// The strings of a request stay valid for as long as the generator exists.
class Generator {
 public:
  explicit Generator(uint64_t seed, GeneratorOptions options = {});

  // Returns a request for which IsWrite is true, but never kCloseSession. If `tree` is given, most paths and versions
  // are taken from it, so that more requests succeed.
  Request NextWrite(const Model* tree = nullptr);
  // Returns a request that Model::Read executes. It sets no watch.
  Request NextRead(const Model* tree = nullptr);
  // Returns random client identities, which some of the generated ACLs grant access to.
  std::vector<Id> NextIdentities();

  // Returns a number in [0, bound).
  uint64_t Below(uint64_t bound);
  bool Chance(int percent) { return Below(100) < static_cast<uint64_t>(percent); }

 private:
  template <typename List>
  auto Pick(const List& list);
  std::string_view Keep(std::string text);
  std::string_view NextPath(const Model* tree, bool is_new);
  std::optional<std::string_view> NextData();
  std::vector<Acl> NextAcl();
  Operation NextCreate(const Model* tree);
  Operation NextStep(const Model* tree, bool may_set_acl);

  uint64_t state_;
  GeneratorOptions options_;
  std::set<std::string> strings_;
};

}  // namespace lockstep::znodes::model

#endif  // LOCKSTEP_KVSM_ZNODES_MODEL_GENERATOR_H_
