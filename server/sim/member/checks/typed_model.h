// TypedModel predicts the typed API's responses for keys that only one client uses, one call at a time.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TYPED_MODEL_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TYPED_MODEL_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/kv/types.h"

namespace lockstep::sim::member {

class TypedModel {
 public:
  // Executes `op`, which has succeeded at the store's `revision`. Returns true if `response` is the right one.
  bool Execute(const kv::Transaction::Op& op, const kv::TxnResponse::OpResponse& response, int64_t revision);
  // Returns true if `response` is right as the first one of a watch. Requires: options.start_revision > 0.
  bool Accepts(const kv::KeyRange& keys, const kv::WatchOptions& options, const kv::WatchResponse& response) const;

  // Returns all changes, oldest first.
  const std::vector<kv::Event>& events() const { return events_; }

 private:
  using Records = std::map<std::string, kv::Record>;

  Records At(int64_t revision) const;
  bool Holds(const kv::Compare& compare) const;
  bool Run(const kv::Transaction::Op& op, const kv::TxnResponse::OpResponse& response);
  bool RunRange(const kv::RangeOp& op, const kv::RangeResponse& response) const;
  bool RunPut(const kv::PutOp& op, const kv::PutResponse& response);
  bool RunDelete(const kv::DeleteOp& op, const kv::DeleteResponse& response);
  bool RunTxn(const kv::Transaction& txn, const kv::TxnResponse& response);

  std::vector<kv::Event> events_;
  // These two describe the call that is being executed. All of its conditions see `before_`.
  int64_t revision_ = 0;
  Records before_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TYPED_MODEL_H_
