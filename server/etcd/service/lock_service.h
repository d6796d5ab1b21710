// LockService: v3lockpb.Lock and v3electionpb.Election: lines of clients (line.h).
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LOCK_SERVICE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LOCK_SERVICE_H_

#include <memory>
#include <string>
#include <string_view>

#include "kvsm/api/election.pb.h"
#include "server/etcd/service/context.h"
#include "server/etcd/service/line.h"

namespace lockstep::server {

class LockService {
 public:
  LockService(ServiceContext& context, WatchHub& hub) : context_(context), hub_(hub), line_(context, hub) {}
  void Register(ServiceMethods& methods);
  Line& line() { return line_; }

 private:
  using Call = std::shared_ptr<ServiceCall>;
  class Observer;
  class ObserveStream;

  void Lock(std::string_view bytes, Call call);
  void Unlock(std::string_view bytes, Call call);
  void Campaign(std::string_view bytes, Call call);
  void Proclaim(std::string_view bytes, Call call);
  void Leader(std::string_view bytes, Call call);
  void Resign(std::string_view bytes, Call call);

  ServiceContext& context_;
  WatchHub& hub_;
  Line line_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LOCK_SERVICE_H_
