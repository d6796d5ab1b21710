// TaskQueue: tasks by the time at which they are due, the common part of every Scheduler.
#ifndef LOCKSTEP_RUNTIME_TASK_QUEUE_H_
#define LOCKSTEP_RUNTIME_TASK_QUEUE_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "runtime/clock.h"

namespace lockstep::runtime {

class TaskQueue {
 public:
  // Cost: O(log tasks), as the others.
  TaskId Add(int64_t due_micros, Task task) {
    const TaskId id = next_id_++;
    tasks_.emplace(std::pair(due_micros, id), std::move(task));
    due_.emplace(id, due_micros);
    return id;
  }
  // The same for a task that is due at once, as most are: adding and taking it cost O(1). Requires: `now_micros` never
  // goes back.
  TaskId AddDue(int64_t now_micros, Task task) {
    line_.push_back({{now_micros, next_id_}, std::move(task)});
    return next_id_++;
  }
  void Cancel(TaskId id) {
    const auto at = due_.find(id);
    if (at == due_.end()) return CancelInLine(id);
    tasks_.erase({at->second, id});
    due_.erase(at);
  }
  // When the first task is due; nothing if there is none.
  std::optional<int64_t> next_due() const {
    if (is_line_first()) return line_.front().order.first;
    if (tasks_.empty()) return std::nullopt;
    return tasks_.begin()->first.first;
  }
  // The identity that the next task will have: tasks below it were there before.
  TaskId next_id() const { return next_id_; }
  // The next two methods let two queues share one order. Call NumberAfter before each task is added to either.
  void NumberAfter(const TaskQueue& other) { next_id_ = std::max(next_id_, other.next_id_); }
  bool Precedes(const TaskQueue& other) const { return first_order() < other.first_order(); }
  // Takes the first task out. Requires: there is one.
  Task TakeFirst(TaskId* id = nullptr) {
    if (is_line_first()) {
      if (id != nullptr) *id = line_.front().order.second;
      return TakeFromLine(line_.front());
    }
    auto node = tasks_.extract(tasks_.begin());
    due_.erase(node.key().second);
    if (id != nullptr) *id = node.key().second;
    return std::move(node.mapped());
  }

 private:
  using Order = std::pair<int64_t, TaskId>;
  struct InLine {
    Order order;
    Task task;  // Null: cancelled.
  };

  bool is_line_first() const {
    return !line_.empty() && (tasks_.empty() || line_.front().order < tasks_.begin()->first);
  }
  Order first_order() const {
    if (is_line_first()) return line_.front().order;
    return tasks_.empty() ? Order(INT64_MAX, 0) : tasks_.begin()->first;
  }
  Task TakeFromLine(InLine& place) {
    Task task = std::exchange(place.task, nullptr);
    while (!line_.empty() && line_.front().task == nullptr) line_.pop_front();
    return task;
  }
  void CancelInLine(TaskId id) {
    const auto at =
        std::partition_point(line_.begin(), line_.end(), [id](const InLine& each) { return each.order.second < id; });
    if (at != line_.end() && at->order.second == id) TakeFromLine(*at);
  }

  TaskId next_id_ = 1;
  std::deque<InLine> line_;  // Those of AddDue. The first one is not cancelled.
  std::map<Order, Task> tasks_;
  std::map<TaskId, int64_t> due_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_TASK_QUEUE_H_
