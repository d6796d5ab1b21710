// A Transaction changes the tree at one zxid, reports the changes to the observer, and encodes the response.
#ifndef LOCKSTEP_KVSM_ZNODES_TRANSACTION_H_
#define LOCKSTEP_KVSM_ZNODES_TRANSACTION_H_

#include <optional>
#include <string>
#include <string_view>

#include "kvsm/work.h"
#include "kvsm/znodes/observer.h"
#include "kvsm/znodes/planner.h"
#include "kvsm/znodes/request.h"
#include "kvsm/znodes/tree.h"

namespace lockstep::znodes {

// A Caller is the sender of a request.
struct Caller {
  SessionId session = 0;
  Identities identities;
  bool no_space = false;
  // Unless `response` is null, the body of a successful response is appended to it. The body is smaller than four times
  // the request's size plus a constant.
  std::string* response = nullptr;
};

class Transaction {
 public:
  // `observer` may be null.
  Transaction(Tree& tree, kvsm::Work& work, const Stamp& stamp, Observer* observer)
      : tree_(tree), work_(work), stamp_(stamp), observer_(observer) {}

  // Executes a create, delete, setData, setACL, check or multi, and returns the error for the response's header.
  // `scratch` is a buffer that the caller reuses.
  Error Execute(const Request& request, const Caller& caller, std::string& scratch);

  // These methods make a change that no client requested, such as an expiry. They check no precondition or permission.
  void Delete(Node& node);
  void SetData(Node& node, std::optional<std::string_view> data, int32_t version);

 private:
  void ExecuteMulti(const Request& request, const Caller& caller, Planner& planner);
  // Returns the node that the step created or changed, or null.
  const Node* Apply(Step& step, SessionId session);
  void Delete(Node& parent, Node& node);
  void Report(EventType type, const Node& node);

  Tree& tree_;
  kvsm::Work& work_;
  const Stamp stamp_;
  Observer* const observer_;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_TRANSACTION_H_
