#include "runtime/node/node_vitals.h"

#include <algorithm>

namespace lockstep::runtime {

NodeVitals::NodeVitals(EventLoop& loop, int64_t election_timeout_micros, ListGroups list_groups)
    : loop_(loop), unit_micros_(ReportUnitMicros(election_timeout_micros)), list_groups_(std::move(list_groups)) {
  timer_.Set(stalls_.poll_micros(), [this] { Poll(); });
}

void NodeVitals::WatchDisk(Files& files, PrometheusText::Labels labels) {
  disks_.push_back({files, std::make_shared<DiskSpace>(files.PlaceOf(""), std::move(labels))});
}

void NodeVitals::WatchCertificate(const std::string& audience, std::shared_ptr<TlsContext> tls) {
  if (tls != nullptr) certificates_[audience] = std::move(tls);
}

TcpOptions NodeVitals::WatchClientPort(TcpOptions options) {
  options.paused = lifetime_.Guard([this, next = std::move(options.paused)](const absl::Status& why, uint32_t arrived) {
    accept_paused_micros_ += TcpOptions::kPauseMicros;
    if (next != nullptr) next(why, arrived);
  });
  return options;
}

void NodeVitals::Poll() {
  timer_.Set(stalls_.poll_micros(), [this] { Poll(); });
  const int64_t now = loop_.ReadMonotonic().micros;
  if (now < next_measurement_micros_) return stalls_.Poll(now, stalls_.open_sync_micros());
  next_measurement_micros_ = now + unit_micros_;
  stalls_.Poll(now, MeasureOpenSync(now));
  MeasureDisks();
}

// The groups are sampled, because timing each of their steps would slow down a process that has thousands.
int64_t NodeVitals::MeasureOpenSync(int64_t now_micros) {
  const std::map<const Group*, Writer> before = std::exchange(writers_, {});
  int64_t oldest_micros = now_micros;
  for (const Group* const group : list_groups_()) {
    if (group == nullptr || !group->has_driver()) continue;
    const Storage& storage = group->state().storage;
    if ((storage.pending_vote_write == 0 && storage.pending_log_writes.empty()) || !group->status().stopped.ok())
      continue;
    Writer writer{{storage.durable_index, storage.durable_term, storage.durable_vote}, now_micros};
    if (const auto at = before.find(group); at != before.end() && at->second.durable == writer.durable)
      writer = at->second;
    writers_[group] = writer;
    oldest_micros = std::min(oldest_micros, writer.since_micros);
  }
  return now_micros - oldest_micros;
}

void NodeVitals::MeasureDisks() {
  for (size_t i = 0; i < disks_.size(); ++i) {
    if (std::exchange(disks_[i].is_measuring, true)) continue;
    disks_[i].files.RunInBackground(
        [space = disks_[i].space] {
          space->Measure();
          return absl::OkStatus();
        },
        lifetime_.Guard([this, i](const absl::Status&) { disks_[i].is_measuring = false; }));
  }
}

std::string NodeVitals::Metrics() const {
  PrometheusText page;
  stalls_.AddMetrics(page);
  std::vector<const DiskSpace*> spaces;
  spaces.reserve(disks_.size());
  for (const Disk& disk : disks_) spaces.push_back(disk.space.get());
  DiskSpace::AddMetrics(page, spaces);
  page.Counter("lockstep_client_accept_paused_seconds_total", "How long new clients had to wait for descriptors.",
               static_cast<double>(accept_paused_micros_) / 1e6);
  page.Gauge("lockstep_certificate_expiry_timestamp_seconds", "When this process's certificate expires.");
  for (const auto& [audience, tls] : certificates_)
    page.Value(static_cast<double>(tls->expires_seconds()), {{"to", audience}});
  return page.text();
}

}  // namespace lockstep::runtime
