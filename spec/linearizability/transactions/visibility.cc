#include "spec/linearizability/transactions/visibility.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"

namespace lockstep::linearizability::transactions {
namespace {

bool MakesVisible(const Edge& edge) { return edge.kind == EdgeKind::kWriteRead || edge.kind == EdgeKind::kSession; }

class Visibility {
 public:
  Visibility(const History& history, Dependencies& dependencies, Meter& meter)
      : history_(history),
        reads_(dependencies.reads),
        edges_(dependencies.graph.edges),
        meter_(meter),
        sources_(history.size(), &meter, [&](const auto& add) {
          for (uint32_t i = 0; i < edges_.size(); ++i) {
            if (MakesVisible(edges_[i])) add(edges_[i].to, edges_[i].from, i);
          }
        }) {}

  void Run(Consistency level, const Order& commits) {
    if (level == Consistency::kCausal) {
      for (const Order& session : Sessions(commits)) {
        if (!missed_write_ && meter_.Spend((commits.size() + sources_.arc_count()) / 32))
          FollowSession(session, commits);
      }
    } else {
      for (const OperationId reader : commits) FollowReads(reader);
    }
    if (!missed_write_) return;
    // The cycle must show how the reader saw the writer, so no other edges remain.
    std::erase_if(edges_, [](const Edge& edge) { return !MakesVisible(edge); });
    edges_.push_back(*missed_write_);
  }

 private:
  void Require(OperationId seen, OperationId reader, const ReadFrom& read) {
    if (read.writer == kNobody) {
      missed_write_ = {reader, seen, read.key, EdgeKind::kReadWrite};
    } else if (read.writer != seen) {
      edges_.push_back({seen, read.writer, read.key, EdgeKind::kSeenWrite, reader});
    }
  }

  void FollowReads(OperationId reader) {
    TransactionStep single;
    for (const Adjacency::Arc& source : sources_.ArcsOf(reader)) {
      for (const TransactionStep& step : StepsOf(history_, source.to, &single)) {
        if (step.kind == OperationKind::kRead) continue;
        if (!meter_.Spend(1)) return;
        const auto read = std::ranges::lower_bound(reads_[reader], step.key, {}, &ReadFrom::key);
        if (read != reads_[reader].end() && read->key == step.key) Require(source.to, reader, *read);
      }
    }
  }

  // Splits the transactions into paths of session edges.
  std::vector<Order> Sessions(const Order& commits) const {
    std::vector<Order> sessions;
    std::vector<size_t> session_of(history_.size());
    for (const OperationId id : commits) {
      session_of[id] = sessions.size();
      for (const Adjacency::Arc& source : sources_.ArcsOf(id)) {
        if (edges_[source.edge].kind == EdgeKind::kSession && sessions[session_of[source.to]].back() == source.to) {
          session_of[id] = session_of[source.to];
        }
      }
      if (session_of[id] == sessions.size()) sessions.emplace_back();
      sessions[session_of[id]].push_back(id);
    }
    return sessions;
  }

  // Computes one component of every transaction's vector clock, which keeps the memory linear.
  void FollowSession(const Order& session, const Order& commits) {
    std::vector<uint32_t> clock(history_.size(), 0);
    absl::flat_hash_map<Key, std::vector<uint32_t>> write_times;
    TransactionStep single;
    for (uint32_t time = 1; time <= session.size(); ++time) {
      clock[session[time - 1]] = time;
      for (const TransactionStep& step : StepsOf(history_, session[time - 1], &single)) {
        if (step.kind != OperationKind::kRead) write_times[step.key].push_back(time);
      }
    }
    for (const OperationId id : commits) {
      uint32_t seen = 0;
      for (const Adjacency::Arc& source : sources_.ArcsOf(id)) seen = std::max(seen, clock[source.to]);
      if (seen == 0) continue;
      clock[id] = std::max(clock[id], seen);
      for (const ReadFrom& read : reads_[id]) {
        const auto times = write_times.find(read.key);
        if (times == write_times.end() || times->second.front() > seen) continue;
        const uint32_t latest = *std::prev(std::ranges::upper_bound(times->second, seen));
        if (read.writer == kNobody || clock[read.writer] < latest) Require(session[latest - 1], id, read);
      }
    }
  }

  const History& history_;
  const std::vector<std::vector<ReadFrom>>& reads_;
  MeteredVector<Edge>& edges_;
  Meter& meter_;
  const Adjacency sources_;
  std::optional<Edge> missed_write_;  // This edge leads from a reader of an initial version to a writer that it saw.
};

}  // namespace

void AddVisibilityEdges(const History& history, Consistency level, const Order& commits, Dependencies& dependencies,
                        Meter& meter) {
  Visibility(history, dependencies, meter).Run(level, commits);
}

}  // namespace lockstep::linearizability::transactions
