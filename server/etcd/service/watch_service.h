// WatchService: etcdserverpb.Watch: many watches over one stream.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_WATCH_SERVICE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_WATCH_SERVICE_H_

#include <cstdint>
#include <map>
#include <memory>

#include "server/etcd/service/context.h"
#include "server/etcd/service/watch_hub.h"

namespace lockstep::server {

class WatchService {
 public:
  WatchService(ServiceContext& context, WatchHub& hub) : context_(context), hub_(hub) {}
  void Register(ServiceMethods& methods);
  // Users or what they may do have changed: watches of keys that are closed to their clients now end.
  void OnAuthChanged();

 private:
  class Session;
  class Stream;
  // Those that there are, in the order in which they began.
  struct Sessions {
    std::map<uint64_t, Session*> all;
    uint64_t last = 0;
  };

  ServiceContext& context_;
  WatchHub& hub_;
  const std::shared_ptr<Sessions> sessions_ = std::make_shared<Sessions>();
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_WATCH_SERVICE_H_
