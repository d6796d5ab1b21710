#include "runtime/task_queue.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <set>
#include <utility>

namespace lockstep::runtime {
namespace {

RC_GTEST_PROP(TaskQueueTest, TasksComeByTheirTimeAndThenByTheirAgeHoweverTheyWereAdded, ()) {
  const auto below = [](int64_t end) { return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange<int64_t>(0, end)); };
  TaskQueue queue;
  std::set<std::pair<int64_t, TaskId>> expected;
  int64_t now = 0;
  TaskId ran = 0;
  for (int step = 0; step < 200; ++step) {
    now += below(2);
    const Task task = [&ran, id = queue.next_id()] { ran = id; };
    const int64_t what = below(4);
    if (what == 0) {
      expected.emplace(now, queue.AddDue(now, task));
    } else if (what == 1) {
      const int64_t due = now + below(4);
      expected.emplace(due, queue.Add(due, task));
    } else if (what == 2) {
      // Pick a recent task id. That task may have run already, or may never have existed.
      const TaskId id = queue.next_id() - static_cast<TaskId>(below(8));
      queue.Cancel(id);
      std::erase_if(expected, [id](const auto& each) { return each.second == id; });
    } else if (!expected.empty()) {
      TaskId id = 0;
      queue.TakeFirst (&id)();
      RC_ASSERT(id == expected.begin()->second);
      RC_ASSERT(ran == id);
      expected.erase(expected.begin());
    }
    RC_ASSERT(queue.next_due().value_or(-1) == (expected.empty() ? -1 : expected.begin()->first));
  }
}

}  // namespace
}  // namespace lockstep::runtime
