#include "server/sim/member/clients/workload.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim::member {

using server::RpcStatus;

std::string PrefixOf(const ClusterRecord& cluster) { return absl::StrCat(kRegistersBegin, cluster.number, "/"); }

std::string KeyOf(const ClusterRecord& cluster, uint32_t key) { return absl::StrCat(PrefixOf(cluster), key); }

uint64_t ValueOf(const std::string& text) { return std::stoull(text); }

Workload::Workload(Context& context, Fleet& fleet, Api& api)
    : context_(context),
      world_(context.world),
      fleet_(fleet),
      api_(api),
      clients_(world_.scenario.clients * context.tuning.calls_per_client),
      last_seen_(world_.scenario.keys) {}

std::string Workload::TextOf(uint64_t value) const {
  return absl::StrCat(value, std::string(world_.scenario.command_bytes_max, '.'));
}

void Workload::Start() {
  for (uint32_t client = 0; client < clients_; ++client) Think(client);
}

void Workload::Think(uint32_t client) {
  const auto stream = world_.DrawAs(StreamKind::kClient, client);
  const int64_t micros = world_.choices.Between(1000, 1000 + world_.scenario.think_time_max_micros);
  context_.tasks.RunAfter(micros, [this, client] { Act(client); });
}

void Workload::Act(uint32_t client) {
  const auto stream = world_.DrawAs(StreamKind::kClient, client);
  if (is_stopped_) return;
  Choices& choices = world_.choices;
  const Host* host = choices.Below(4) != 3 ? fleet_.PickListeningMember()
                                           : fleet_.Pick([](const Host& any) { return any.cluster() != nullptr; });
  if (host == nullptr) return Think(client);
  if (host->cluster()->parent != nullptr && choices.Below(8) == 7) {
    return ReadInherited(*host, [this, client](bool) { Think(client); });
  }
  Invoke(*host, DrawOperation(client), [this, client](bool) { Think(client); });
}

Command Workload::DrawOperation(uint32_t client) {
  Choices& choices = world_.choices;
  Command operation{.client = client, .key = static_cast<uint32_t>(choices.Below(world_.scenario.keys))};
  if (choices.Chance(world_.scenario.read_ppm)) {
    operation.kind = OperationKind::kRead;
  } else if (choices.Chance(world_.scenario.compare_and_set_ppm)) {
    operation.kind = OperationKind::kCompareAndSet;
    operation.expected = last_seen_[operation.key];
  }
  return operation;
}

void Workload::RunWithoutFaults(const Done& done) {
  constexpr int kClients = 4;
  constexpr int kCallsPerClient = 12;
  first_calm_sequence_ = next_sequence_;
  const auto join = [running = std::make_shared<int>(kClients), done](bool) {
    if (--*running == 0) done(true);
  };
  for (int i = 0; i < kClients; ++i) CallRepeatedly(NewGuest(), kCallsPerClient, join);
}

void Workload::CallRepeatedly(uint32_t client, int count, const Done& done) {
  if (count == 0) return done(true);
  const Host& host = *context_.Pick(fleet_.Members());
  Invoke(host, DrawOperation(client), [=, this](bool) { CallRepeatedly(client, count - 1, done); });
}

uint32_t Workload::NewGuest() {
  uint32_t client = clients_ + 1;
  while (!guests_.insert(client).second) ++client;
  return client;
}

Command Workload::BeginGuest(ClusterRecord& cluster) {
  Command operation = DrawOperation(NewGuest());
  Begin(cluster, operation);
  return operation;
}

void Workload::EndGuest(ClusterRecord& cluster, const Command& operation, Answer answer, uint64_t result,
                        int64_t revision) {
  guests_.erase(operation.client);
  End(cluster, operation, answer, result, revision);
}

void Workload::CallOnce(const Host& host, OperationKind kind, uint32_t key, Done done) {
  Invoke(host, {.client = clients_, .kind = kind, .key = key}, std::move(done));
}

void Workload::Begin(ClusterRecord& cluster, Command& operation) {
  operation.sequence = next_sequence_++;
  if (operation.kind != OperationKind::kRead) operation.argument = next_value_++;
  ++world_.counters.operations_invoked;
  cluster.history.Begin(operation.client, operation);
  Report(operation, Answer::kPending, 0);
}

void Workload::Invoke(const Host& host, Command operation, Done done) {
  ClusterRecord& cluster = *host.cluster();
  Begin(cluster, operation);
  const auto complete = [this, &cluster, operation, done = std::move(done)](const RpcStatus& status, uint64_t result,
                                                                            int64_t revision) {
    Complete(cluster, operation, status, result, revision);
    done(status.ok());
  };

  const std::string key = KeyOf(cluster, operation.key);
  if (operation.kind == OperationKind::kRead) {
    etcdserverpb::RangeRequest range;
    range.set_key(key);
    return api_.Call<etcdserverpb::RangeResponse>(
        host, kWriter, kRange, range, [this, &cluster, complete](const RpcStatus& status, const auto& responses) {
          if (status.ok()) CheckHeader(cluster, responses.front().header());
          if (!status.ok() || responses.front().kvs().empty()) return complete(status, 0, 0);
          complete(status, ValueOf(responses.front().kvs(0).value()), responses.front().kvs(0).mod_revision());
        });
  }
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_value(TextOf(operation.argument));
  if (operation.kind == OperationKind::kWrite) {
    return api_.Call<etcdserverpb::PutResponse>(
        host, kWriter, kPut, put, [this, &cluster, complete](const RpcStatus& status, const auto& responses) {
          if (status.ok()) CheckHeader(cluster, responses.front().header());
          complete(status, 0, status.ok() ? responses.front().header().revision() : 0);
        });
  }
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& compare = *txn.add_compare();
  compare.set_key(key);
  if (operation.expected == 0) {
    compare.set_version(0);
  } else {
    compare.set_target(etcdserverpb::Compare::VALUE);
    compare.set_value(TextOf(operation.expected));
  }
  *txn.add_success()->mutable_request_put() = put;
  api_.Call<etcdserverpb::TxnResponse>(host, kWriter, kTxn, txn,
                                       [this, &cluster, complete](const RpcStatus& status, const auto& responses) {
                                         if (status.ok()) CheckHeader(cluster, responses.front().header());
                                         if (!status.ok() || !responses.front().succeeded())
                                           return complete(status, 0, 0);
                                         complete(status, 1, responses.front().header().revision());
                                       });
}

void Workload::Complete(ClusterRecord& cluster, const Command& operation, const RpcStatus& status, uint64_t result,
                        int64_t revision) {
  const bool reads = operation.kind == OperationKind::kRead;
  Answer answer = Answer::kOk;
  if (!status.ok()) answer = reads || HadNoEffect(status) ? Answer::kFailed : Answer::kUnknown;
  if (operation.sequence >= first_calm_sequence_ && !status.ok() && !HadNoEffect(status) && world_.checks.liveness) {
    world_.Fail("OutcomeKnown", kNoNode,
                absl::StrCat("without faults, a ", ToString(operation.kind), " ends with: ", status.text));
  }
  if (Is(status, kvsm::Error::kDiskFull)) context_.Reach(Goal::kFullDiskReported);
  if (revision != 0 && !reads && !api_.token(cluster, kWriter).empty()) context_.Reach(Goal::kAuthenticatedWrite);
  End(cluster, operation, answer, result, revision);
}

void Workload::End(ClusterRecord& cluster, const Command& operation, Answer answer, uint64_t result, int64_t revision) {
  Counters& counters = world_.counters;
  ++(answer == Answer::kOk       ? counters.operations_ok
     : answer == Answer::kFailed ? counters.operations_failed
                                 : counters.operations_unknown);
  world_.digest.Add(operation.sequence << 32 | result << 2 | static_cast<uint64_t>(answer));
  Report(operation, answer, result);
  cluster.history.End(operation.client, answer, result);
  if (world_.checks.history && cluster.history.verdict() == History::Verdict::kNotLinearizable) {
    world_.Fail("Linearizability", kNoNode, absl::StrCat("cluster ", cluster.number, ": ", cluster.history.Evidence()));
  }
  if (revision == 0) return;
  const bool reads = operation.kind == OperationKind::kRead;
  last_seen_[operation.key] = cluster.versions[operation.key][revision] = reads ? result : operation.argument;
  cluster.newest_revision = std::max(cluster.newest_revision, revision);
}

void Workload::Report(const Command& operation, Answer answer, uint64_t result) {
  if (world_.observer == nullptr) return;
  world_.observer->OnClient({world_.now, operation.client, operation.sequence, operation.kind, operation.key,
                             operation.argument, operation.expected, answer, result, kNoNode, ""});
}

void Workload::CheckHeader(ClusterRecord& cluster, const etcdserverpb::ResponseHeader& header) {
  if (header.cluster_id() != cluster.id) {
    world_.Fail("ClusterIdentity", kNoNode,
                absl::StrCat("cluster ", cluster.number, " has the id ", absl::Hex(cluster.id),
                             ", but a member responds with ", absl::Hex(header.cluster_id())));
  }
  cluster.newest_revision = std::max(cluster.newest_revision, header.revision());
  if (&cluster != &context_.clusters.back() && context_.clusters.back().id != 0)
    context_.Reach(Goal::kOldClusterServed);
}

void Workload::ReadInherited(const Host& host, Done done) {
  ClusterRecord& cluster = *host.cluster();
  etcdserverpb::RangeRequest range;
  range.set_key(PrefixOf(*cluster.parent));
  range.set_range_end(range.key() + "~");
  api_.Call<etcdserverpb::RangeResponse>(
      host, kWriter, kRange, range,
      [this, &cluster, done = std::move(done)](const RpcStatus& status, const auto& responses) {
        if (status.ok()) {
          CheckHeader(cluster, responses.front().header());
          CheckInherited(cluster, responses.front());
        }
        done(status.ok());
      });
}

void Workload::CheckInherited(const ClusterRecord& cluster, const etcdserverpb::RangeResponse& response) {
  for (const auto& [number, versions] : cluster.parent->versions) {
    const auto later = versions.upper_bound(cluster.inherited_revision);
    if (later == versions.begin()) continue;
    const auto [revision, value] = *std::prev(later);
    const std::string key = KeyOf(*cluster.parent, number);
    const auto found = std::ranges::find_if(response.kvs(), [&key](const auto& pair) { return pair.key() == key; });
    const int64_t found_revision = found == response.kvs().end() ? 0 : found->mod_revision();
    if (found_revision < revision || (found_revision == revision && ValueOf(found->value()) != value)) {
      return world_.Fail("InheritedWrites", kNoNode,
                         absl::StrCat("cluster ", cluster.number, " lacks the value ", value, " of ", key,
                                      " at revision ", revision, "; its version is of revision ", found_revision));
    }
    context_.Reach(Goal::kInheritedKeysRead);
  }
}

HistoryVerdict Workload::Finish() {
  for (ClusterRecord& cluster : context_.clusters) {
    cluster.history.Finish();
    if (cluster.history.verdict() == History::Verdict::kLinearizable) continue;
    world_.Fail("Linearizability", kNoNode, absl::StrCat("cluster ", cluster.number, ": ", cluster.history.Evidence()));
    const bool is_wrong = cluster.history.verdict() == History::Verdict::kNotLinearizable;
    return is_wrong ? HistoryVerdict::kNotLinearizable : HistoryVerdict::kUndecided;
  }
  return HistoryVerdict::kLinearizable;
}

}  // namespace lockstep::sim::member
