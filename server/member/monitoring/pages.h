// Pages serves the plain HTTP endpoints, with etcd's paths and formats.
//
//     /health, /livez, /readyz   health_pages.h
//     /metrics                   metrics_page.h
//     /members                   members_page.h
//     /recording                 posix/recording_page.h
//     /version
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_PAGES_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_PAGES_H_

#include <deque>
#include <memory>

#include "server/http/http_pages.h"
#include "server/member/environment.h"
#include "server/member/member_book.h"
#include "server/member/monitoring/health_pages.h"
#include "server/member/monitoring/metrics_page.h"
#include "server/member/settings.h"

namespace lockstep::server {

class Pages {
 public:
  // All references must outlive this object.
  Pages(MemberEnvironment& env, const Settings& settings, const MemberBook& book, const runtime::Group& node,
        HealthPages& health, const MetricsPage& metrics)
      : env_(env), settings_(settings), book_(book), node_(node), health_(health), metrics_(metrics) {}

  void Serve(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply);

 private:
  // Reads the recording's files on another thread.
  void ServeRecording(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply);

  MemberEnvironment& env_;
  const Settings& settings_;
  const MemberBook& book_;
  const runtime::Group& node_;
  HealthPages& health_;
  const MetricsPage& metrics_;
  std::deque<std::shared_ptr<HttpReply>> recording_replies_;  // These wait for `reader_`, in order.
  const std::unique_ptr<Executor> reader_ = env_.MakeExecutor();
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_PAGES_H_
