// MaintenanceService: etcdserverpb.Maintenance: status, snapshots, hashes, alarms, defragmentation and leadership
// transfer.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_MAINTENANCE_SERVICE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_MAINTENANCE_SERVICE_H_

#include <functional>
#include <memory>
#include <string_view>

#include "kvsm/version_reader.h"
#include "server/etcd/service/context.h"
#include "server/etcd/service/leaderless.h"

namespace lockstep::server {

class MaintenanceService {
 public:
  MaintenanceService(ServiceContext& context, const Leaderless& leaderless)
      : context_(context), leaderless_(leaderless) {}
  void Register(ServiceMethods& methods);

 private:
  using Call = std::shared_ptr<ServiceCall>;

  void Status(std::string_view bytes, Call call);
  void Alarm(std::string_view bytes, Call call);
  void Defragment(std::string_view bytes, Call call);
  void Hash(std::string_view bytes, Call call);
  void HashKv(std::string_view bytes, Call call);
  void MoveLeader(std::string_view bytes, Call call);

  // Sums what is kept up to `last`, a slice at a time.
  void SumUp(const Call& call, kvsm::Revision last,
             std::function<void(uint32_t hash, kvsm::Revision compact_revision)> done);

  ServiceContext& context_;
  const Leaderless& leaderless_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_MAINTENANCE_SERVICE_H_
