#include "spec/linearizability/transactions/version_order.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <queue>
#include <utility>
#include <vector>

#include "spec/linearizability/transactions/chain_search.h"

namespace lockstep::linearizability::transactions {
namespace {

using Result = VersionOrder::Result;

// A Pair proposes an order for two chains (runs of consecutive versions) of one key.
struct Pair {
  Key key;
  const Chain* before;
  const Chain* after;

  Pair Reversed() const { return {key, after, before}; }
};

class Solver {
 public:
  Solver(const History& history, Dependencies& dependencies, bool snapshots, Meter& meter)
      : history_(history),
        dependencies_(dependencies),
        edges_(dependencies.graph.edges),
        shift_(snapshots ? 1 : 0),
        meter_(meter),
        rank_(size_t{dependencies.graph.node_count} << shift_),
        visited_(rank_.size(), 0) {}

  VersionOrder Run(bool may_choose) {
    // Each round of pruning sorts the whole graph, and the later rounds find little that the search would not.
    constexpr size_t kRoundsBeforeSearch = 4;
    Result result = Prune(may_choose ? kRoundsBeforeSearch : SIZE_MAX);
    if (result == Result::kUndecided && may_choose && !meter_.exhausted()) {
      const ChainSearchResult search = Search();
      if (search.decision == Decision::kLinearizable) result = Result::kFound;
      if (search.decision == Decision::kNotLinearizable) {
        if (Prune(SIZE_MAX) == Result::kCycle) return {Result::kCycle};
        return {.result = Result::kNone, .culprits = {search.culprits[0] >> shift_, search.culprits[1] >> shift_}};
      }
    }
    if (result != Result::kFound) return {result};
    Order commits;
    for (OperationId id = 0; id < history_.size(); ++id) {
      if (dependencies_.committed[id]) commits.push_back(id);
    }
    const auto commit_rank = [&](OperationId id) { return rank_[Commit(id)]; };
    std::ranges::sort(commits, {}, commit_rank);
    std::vector<uint32_t> snapshots;
    for (const OperationId id : commits) {
      const auto next = std::ranges::lower_bound(commits, rank_[Start(id)], {}, commit_rank);
      snapshots.push_back(static_cast<uint32_t>(next - commits.begin()));
    }
    return {result, std::move(commits), std::move(snapshots)};
  }

 private:
  // Each transaction has a start point and a commit point. They coincide except under snapshot isolation.
  uint32_t Start(Node node) const { return node << shift_; }
  uint32_t Commit(Node node) const { return Start(node) + shift_; }

  // Sorts the transactions' start and commit points topologically, as close to the order of completion as possible.
  // Returns false if the graph has a cycle.
  bool Sort() {
    graph_.reset();
    graph_.emplace(rank_.size(), &meter_, [&](const auto& add) {
      for (Node node = 0; shift_ != 0 && node < history_.size(); ++node) add(Start(node), Commit(node), 0);
      for (const Edge& edge : edges_) {
        const bool is_anti = edge.kind == EdgeKind::kReadWrite;
        add(is_anti || edge.kind == EdgeKind::kLater ? Start(edge.from) : Commit(edge.from),
            is_anti || edge.kind == EdgeKind::kJunction ? Commit(edge.to) : Start(edge.to), 0);
      }
    });
    meter_.Spend(graph_->size() + graph_->arc_count() / 4);
    std::vector<uint32_t> waiting(rank_.size(), 0);
    for (uint32_t point = 0; point < rank_.size(); ++point) {
      for (const Adjacency::Arc& arc : graph_->ArcsOf(point)) ++waiting[arc.to];
    }
    using Entry = std::pair<Position, uint32_t>;
    std::priority_queue<Entry, std::vector<Entry>, std::greater<>> ready;
    const auto release = [&](uint32_t point) {
      const Node node = point >> shift_;
      const Operation* op = node < history_.size() ? &history_.operation(node) : nullptr;
      ready.emplace(op == nullptr ? 0 : op->complete == kNever ? op->invoke : op->complete, point);
    };
    for (uint32_t point = 0; point < rank_.size(); ++point) {
      if (waiting[point] == 0) release(point);
    }
    uint32_t sorted = 0;
    while (!ready.empty()) {
      const uint32_t point = ready.top().second;
      ready.pop();
      rank_[point] = sorted++;
      for (const Adjacency::Arc& arc : graph_->ArcsOf(point)) {
        if (--waiting[arc.to] == 0) release(arc.to);
      }
    }
    return sorted == rank_.size();
  }

  bool IsSatisfied(const Pair& pair) const {
    return rank_[Commit(pair.before->last)] < rank_[Start(pair.after->first)] &&
           std::ranges::all_of(pair.before->readers, [&](OperationId reader) {
             return rank_[Start(reader)] < rank_[Commit(pair.after->first)];
           });
  }

  // Returns true if a path leads from `from` to one of `targets`. The topological rank increases along every path,
  // so the search skips the points that rank above all targets.
  bool Reaches(uint32_t from, const std::vector<uint32_t>& targets) {
    uint32_t limit = 0;
    for (const uint32_t target : targets) limit = std::max(limit, rank_[target]);
    ++visit_;
    for (std::vector<uint32_t> stack = {from}; !stack.empty();) {
      const std::span<const Adjacency::Arc> arcs = graph_->ArcsOf(stack.back());
      stack.pop_back();
      meter_.Spend(1 + arcs.size() / 4);
      for (const Adjacency::Arc& arc : arcs) {
        if (rank_[arc.to] <= limit && std::exchange(visited_[arc.to], visit_) != visit_) stack.push_back(arc.to);
      }
    }
    return std::ranges::any_of(targets, [&](uint32_t target) { return visited_[target] == visit_; });
  }

  bool ClosesCycle(const Pair& pair) {
    std::vector<uint32_t> readers;
    readers.reserve(pair.before->readers.size());
    for (const OperationId reader : pair.before->readers) readers.push_back(Start(reader));
    return Reaches(Start(pair.after->first), {Commit(pair.before->last)}) ||
           Reaches(Commit(pair.after->first), readers);
  }

  void Impose(const Pair& pair) {
    edges_.push_back({pair.before->last, pair.after->first, pair.key, EdgeKind::kForcedWrite});
    for (const OperationId reader : pair.before->readers) {
      edges_.push_back({reader, pair.after->first, pair.key, EdgeKind::kReadWrite});
    }
  }

  // Orders each pair of chains (runs of consecutive versions) for which the opposite order would close a cycle, and
  // repeats that at most `rounds` times, until nothing changes.
  Result Prune(size_t rounds) {
    while (!meter_.exhausted()) {
      if (!Sort()) return Result::kCycle;
      if (rounds-- == 0) break;
      const size_t known = edges_.size();
      bool is_open = false;
      for (const UnorderedChains& unordered : dependencies_.unordered) {
        std::vector<const Chain*> chains;
        chains.reserve(unordered.chains.size());
        for (const Chain& chain : unordered.chains) chains.push_back(&chain);
        std::ranges::sort(chains, {}, [&](const Chain* chain) { return rank_[Commit(chain->first)]; });
        for (size_t i = 1; i < chains.size(); ++i) {
          if (!meter_.Spend(1)) return Result::kUndecided;
          const Pair pair{unordered.key, chains[i - 1], chains[i]};
          if (IsSatisfied(pair)) continue;
          if (ClosesCycle(pair.Reversed())) {
            Impose(pair);
          } else if (ClosesCycle(pair)) {
            Impose(pair.Reversed());
          } else {
            is_open = true;
          }
        }
      }
      if (edges_.size() == known) return is_open ? Result::kUndecided : Result::kFound;
    }
    return Result::kUndecided;
  }

  // Returns a topological order in which each point comes as late as the completions allow, because the search only
  // moves points forward.
  std::vector<uint32_t> LatestOrder() const {
    std::vector<uint32_t> points(rank_.size());
    for (uint32_t point = 0; point < rank_.size(); ++point) points[rank_[point]] = point;
    std::vector<Position> deadline(rank_.size(), kNever);
    for (size_t rank = points.size(); rank-- > 0;) {
      const uint32_t point = points[rank];
      if (const Node node = point >> shift_; node < history_.size())
        deadline[point] = history_.operation(node).complete;
      for (const Adjacency::Arc& arc : graph_->ArcsOf(point))
        deadline[point] = std::min(deadline[point], deadline[arc.to]);
    }
    std::ranges::stable_sort(points, {}, [&](uint32_t point) { return deadline[point]; });
    return points;
  }

  ChainSearchResult Search() {
    std::vector<ChainPoints> chains;
    for (const UnorderedChains& unordered : dependencies_.unordered) {
      for (const Chain& chain : unordered.chains) {
        chains.push_back({unordered.key, Start(chain.first), Commit(chain.first), Commit(chain.last)});
        for (const OperationId reader : chain.readers) chains.back().reader_starts.push_back(Start(reader));
      }
    }
    PointOrder order(*graph_, LatestOrder(), meter_);
    ChainSearchResult result = SeparateChains(chains, order, meter_);
    rank_ = order.ranks();
    return result;
  }

  const History& history_;
  const Dependencies& dependencies_;
  MeteredVector<Edge>& edges_;
  const uint32_t shift_;
  Meter& meter_;
  std::optional<Adjacency> graph_;  // Holds the graph as of the last call of Sort.
  std::vector<uint32_t> rank_;
  // Holds, for each graph node (such as a transaction's start or commit), the value of visit_ when a search last
  // reached it.
  std::vector<uint64_t> visited_;
  uint64_t visit_ = 0;
};

}  // namespace

VersionOrder FindVersionOrder(const History& history, Dependencies& dependencies, const VersionOrderOptions& options,
                              Meter& meter) {
  return Solver(history, dependencies, options.snapshots, meter).Run(options.may_choose);
}

}  // namespace lockstep::linearizability::transactions
