#include "server/etcd/service/context.h"

#include <algorithm>
#include <utility>

#include "kvsm/members.h"
#include "kvsm/parse.h"
#include "kvsm/varint.h"
#include "runtime/protos/descriptors.h"
#include "server/etcd/service/errors.h"

namespace lockstep::server {
namespace {

// Fields of etcdserverpb.ResponseHeader, and field 1 of every response: the header.
constexpr char kClusterIdTag = 0x08;
constexpr char kMemberIdTag = 0x10;
constexpr char kRevisionTag = 0x18;
constexpr char kTermTag = 0x20;
constexpr char kHeaderTag = 0x0a;

constexpr int64_t kLookMicros = 1000;  // Whether a command is whole.

void AppendField(std::string& to, char tag, uint64_t number) {
  if (number == 0) return;
  to.push_back(tag);
  kvsm::AppendVarint(to, number);
}

ServiceOptions WithBudget(ServiceOptions options, runtime::Scheduler& scheduler) {
  if (options.memory != nullptr) return options;
  runtime::MemoryLimits limits =
      runtime::MemoryLimits::ForBuffers(2 * options.response_bytes_max, options.response_bytes_max);
  limits.caps[runtime::Account::kWork] = options.response_bytes_max;
  limits.caps[runtime::Account::kWatches] = options.watch_bytes_max;
  options.memory = std::make_shared<runtime::MemoryBudget>(scheduler, std::move(limits));
  return options;
}

}  // namespace

ServiceContext::ServiceContext(runtime::Clock& the_clock, runtime::Scheduler& the_scheduler, KvMachine& the_machine,
                               const ServiceOptions& the_options)
    : clock(the_clock),
      scheduler(the_scheduler),
      machine(the_machine),
      options(WithBudget(the_options, the_scheduler)),
      log_clock(clock, nullptr, LeaderDuties::kTickMicros + options.election_timeout_micros / 2),
      turns(scheduler, machine, options.prefetch),
      responses(clock, scheduler, turns, options),
      submitter(clock, scheduler, log_clock, responses, options),
      duties(scheduler, machine, log_clock, renewals),
      reads(clock, scheduler, options.request_timeout_micros, EtcdStatusOf),
      prefetcher(machine, options),
      collection(clock, scheduler, machine, options.prefetch, [this] { quota.OnCollected(); }),
      access(clock, scheduler, machine, options, submitter, reads, turns),
      role_(scheduler) {
  AppendField(identity_, kClusterIdTag, options.cluster_id);
  AppendField(identity_, kMemberIdTag, self());
}

void ServiceContext::Attach(runtime::Consensus& node, SideChannel& the_channel, uint64_t start) {
  consensus = &node;
  channel = &the_channel;
  lease_ids.Seed(start);
  duties.Attach(node);
  reads.Attach(node);
  renewals.Attach(node);
  submitter.Attach(renewals, the_channel, start);
  OnRoleChanged();
}

void ServiceContext::OnRoleChanged() {
  if (consensus == nullptr || role_.is_set()) return;
  role_.Set(0, [this] {
    duties.OnRoleChanged(consensus->state());
    submitter.OnRoleChanged(consensus->state());
  });
}

int64_t ServiceContext::TimeoutMicros() const {
  return std::max(options.election_timeout_micros, consensus != nullptr ? consensus->headway().timeout_micros : 0);
}

void ServiceContext::WhenWhole(std::function<void()> ask) {
  if (!keys().is_applying()) return ask();
  scheduler.RunAfter(kLookMicros, [this, ask = std::move(ask)] { WhenWhole(ask); });
}

std::string ServiceContext::Header(int64_t revision, size_t other_bytes) const {
  std::string bytes;
  bytes.reserve(identity_.size() + other_bytes + 24);
  bytes.push_back(kHeaderTag);
  bytes.push_back(0);  // Its size, at most 4 fields of 11 bytes: one byte will do.
  bytes += identity_;
  AppendField(bytes, kRevisionTag, static_cast<uint64_t>(revision));
  AppendField(bytes, kTermTag, consensus == nullptr ? 0 : consensus->state().current_term);
  bytes[1] = static_cast<char>(bytes.size() - 2);
  return bytes;
}

void ServiceContext::ReplyWithResult(ServiceCall& call, int64_t revision, std::string_view fields) {
  Draft draft = responses.DraftResult();
  draft.Append(fields);
  if (!draft.fits()) return call.Finish(Explained(kvsm::Error::kResponseOmitted, "do not repeat it"));
  call.Reply(revision, std::move(draft));
}

bool ParseRequest(std::string_view bytes, google::protobuf::MessageLite& request, RpcControl& call) {
  if (kvsm::Parse(bytes, request)) return true;
  call.Finish({RpcCode::kInternal, "grpc: the request is no " + runtime::WireName(request.GetTypeName())});
  return false;
}

void Refuse(RpcControl& call, kvsm::Error error) { call.Finish(StatusOf(error)); }

}  // namespace lockstep::server
