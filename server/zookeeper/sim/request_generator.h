// RequestGenerator draws requests of every kind on a few paths, so that the clients' requests collide.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_REQUEST_GENERATOR_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_REQUEST_GENERATOR_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/znodes/model/model.h"
#include "kvsm/znodes/request.h"
#include "server/zookeeper/sim/context.h"

namespace lockstep::sim::zk {

// This znode and its children are reserved for LockClient, so RequestGenerator avoids them.
inline constexpr std::string_view kLockPath = "/lock";

// Returns the ACL that grants everything to everyone.
std::vector<znodes::Acl> OpenAcl();

class RequestGenerator {
 public:
  // `context` outlives this object.
  explicit RequestGenerator(Context& context);

  // Draws a request, taking some paths from `tree`. The strings of the result are valid until the next call.
  znodes::Request Draw(const znodes::model::Model& tree);
  // Does the same for a `kind` from DrawKindForRush.
  znodes::Request Draw(const znodes::model::Model& tree, uint64_t kind);
  uint64_t DrawKindForRush();

 private:
  znodes::Operation DrawWrite();
  znodes::Operation DrawCreate();
  znodes::Operation DrawRead();
  znodes::Operation DrawWatchChange();
  znodes::Request DrawMulti(znodes::OpCode op);
  std::string_view DrawPath();
  std::string DrawAnyPath();
  std::optional<std::string_view> DrawData();
  std::vector<znodes::Acl> DrawAcl();
  int32_t DrawVersion();
  std::string_view Keep(std::string text);

  Context& context_;
  Choices& choices_;
  const uint64_t favourite_;  // A run draws this kind of request far more often than the others.
  const uint64_t acl_odds_;
  std::string last_path_ = "/a";
  std::deque<std::string> strings_;
  const znodes::model::Model* tree_ = nullptr;
  uint64_t values_ = 0;
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_REQUEST_GENERATOR_H_
