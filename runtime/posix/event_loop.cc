#include "runtime/posix/event_loop.h"

#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <deque>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "core/check.h"
#include "runtime/posix/simulator.h"
#include "runtime/posix/system_calls.h"
#include "runtime/task_queue.h"

namespace lockstep::runtime {
namespace {

// A busy client stays ready while it waits for its turn, and must not hide the others from one wait.
constexpr int kEventsMax = 1024;
constexpr int kUrgentEventsMax = 64;
// For each of the three parts of a turn: descriptors that are ready, tasks that are due, and idle tasks.
constexpr int64_t kTasksMicros = LoopTurns::kLongMicros / 4;
// Less would leave a flood of requests in its sockets until it is stale, and more would delay every step of a request.
constexpr int64_t kQueuedMicros = 1'500;
constexpr int64_t kTellAgainMicros = 50'000;

thread_local bool is_in_loop = false;

}  // namespace

class EventLoop::Impl {
 public:
  explicit Impl(SystemCalls& calls) : calls_(calls) {}
  ~Impl();
  // Opens the descriptors, or attaches `owner` to the simulator.
  void Open(EventLoop& owner);

  // These methods implement those of EventLoop.
  Now ReadMonotonic() const;
  int64_t ReadWallMillis() const;
  TaskId RunAfter(int64_t delay_micros, Task task);
  void Cancel(TaskId id);
  void RunWhenIdle(Task task, bool is_urgent);
  void RunInTurn(Task task);
  void Post(Task task);
  void Watch(int fd, uint32_t events, Ready handler, bool is_urgent);
  void ChangeWatch(int fd, uint32_t events);
  void Unwatch(int fd);
  void Run();
  void Stop();
  void ResetTurns();

 private:
  friend class EventLoop;

  class UrgentScheduler final : public Scheduler {
   public:
    explicit UrgentScheduler(Impl& loop) : loop_(loop) {}
    TaskId RunAfter(int64_t delay_micros, Task task) override;
    void Cancel(TaskId id) override { loop_.Cancel(id); }

   private:
    Impl& loop_;
  };
  struct Watched {
    Ready handler;
    uint32_t events = 0;
    bool is_urgent = false;
    bool is_known = false;  // To the kernel.
    bool waits = false;     // To be told to the kernel again.
  };
  struct Event {
    std::weak_ptr<Watched> watched;
    uint32_t events = 0;
  };

  int64_t ReadMicros(clockid_t clock = CLOCK_BOOTTIME) const;
  TaskId Add(TaskQueue& queue, int64_t delay_micros, Task task);
  // Returns when the first task is due, or INT64_MAX.
  int64_t NextDue() const;
  bool has_idle_tasks() const { return !idle_tasks_.empty() || !urgent_idle_tasks_.empty(); }
  void Tell(int fd, const std::shared_ptr<Watched>& watched);
  void Wake();
  void SetTimer(int64_t now, int64_t due);
  // Waits until a descriptor is ready, and at most until `due`, which may be INT64_MAX.
  void WaitForEvents(int64_t now, int64_t due);
  void RunReady();
  void RunUrgentReady();
  void RunPosted();
  void RunDue();
  void RunUrgentDue(int64_t due_micros);
  void RunQueued();
  bool IsTimeForIdleTasks(int64_t now) const;
  void RunIdleTasks(int64_t now);
  void EndTurn(int64_t now);

  SystemCalls& calls_;
  std::unique_ptr<ProgramLoop> simulated_;
  absl::Status status_;
  int epoll_fd_ = -1;
  int urgent_epoll_fd_ = -1;  // This watches the urgent descriptors again, and is asked only during a backlog.
  int wake_fd_ = -1;
  int timer_fd_ = -1;              // This ends a wait, because the timeout of epoll_wait counts only milliseconds.
  int64_t timer_due_ = INT64_MAX;  // The timer expires at this time, or is not set.
  std::map<int, std::shared_ptr<Watched>> watched_;
  std::deque<Event> ready_;
  TaskQueue tasks_;
  TaskQueue urgent_tasks_;
  UrgentScheduler urgent_scheduler_{*this};
  std::deque<Task> queued_tasks_;
  std::deque<Task> idle_tasks_;
  std::vector<Task> urgent_idle_tasks_;
  int64_t idle_tasks_due_ = 0;  // Even if the loop is busy then.
  int64_t turn_begun_ = 0;
  LoopTurns turns_;
  std::atomic<bool> stopped_{false};

  std::mutex mutex_;
  std::vector<Task> posted_;  // Guarded by mutex_.
};

void EventLoop::Impl::Open(EventLoop& owner) {
  if (Simulator* const simulator = Simulator::Current()) {
    simulated_ = simulator->MakeProgramLoop(owner);
    return;
  }
  epoll_fd_ = calls_.EpollCreate(EPOLL_CLOEXEC);
  urgent_epoll_fd_ = calls_.EpollCreate(EPOLL_CLOEXEC);
  wake_fd_ = calls_.EventFd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  timer_fd_ = calls_.TimerFdCreate(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
  // Watch would need the timer to try again. Each expiry is one edge, so the timer is never read.
  epoll_event expiry{.events = EPOLLIN | EPOLLET, .data = {.fd = timer_fd_}};
  if (epoll_fd_ < 0 || urgent_epoll_fd_ < 0 || wake_fd_ < 0 || timer_fd_ < 0 ||
      calls_.EpollCtl(epoll_fd_, EPOLL_CTL_ADD, timer_fd_, &expiry) != 0) {
    status_ = ErrnoStatus(errno, "event loop", "open a descriptor to wait with");
    return;
  }
  Watch(
      wake_fd_, EPOLLIN,
      [this](uint32_t) {
        uint64_t count = 0;
        LOCKSTEP_CHECK(calls_.Read(wake_fd_, &count, sizeof count) >= 0 || errno == EAGAIN || errno == EINTR);
      },
      /*is_urgent=*/false);
}

EventLoop::Impl::~Impl() {
  if (timer_fd_ >= 0) calls_.Close(timer_fd_);
  if (wake_fd_ >= 0) calls_.Close(wake_fd_);
  if (urgent_epoll_fd_ >= 0) calls_.Close(urgent_epoll_fd_);
  if (epoll_fd_ >= 0) calls_.Close(epoll_fd_);
}

int64_t EventLoop::Impl::ReadMicros(clockid_t clock) const {
  if (simulated_ != nullptr) return simulated_->clock().ReadMonotonic().micros;
  timespec time{};
  LOCKSTEP_CHECK(calls_.ClockGetTime(clock, &time) == 0);
  return static_cast<int64_t>(time.tv_sec) * 1'000'000 + time.tv_nsec / 1000;
}

Now EventLoop::Impl::ReadMonotonic() const { return {ReadMicros(), 0}; }

int64_t EventLoop::Impl::ReadWallMillis() const {
  return simulated_ != nullptr ? simulated_->clock().ReadWallMillis() : ReadMicros(CLOCK_REALTIME) / 1000;
}

TaskId EventLoop::Impl::RunAfter(int64_t delay_micros, Task task) { return Add(tasks_, delay_micros, std::move(task)); }

TaskId EventLoop::Impl::UrgentScheduler::RunAfter(int64_t delay_micros, Task task) {
  return loop_.Add(loop_.urgent_tasks_, delay_micros, std::move(task));
}

TaskId EventLoop::Impl::Add(TaskQueue& queue, int64_t delay_micros, Task task) {
  if (simulated_ != nullptr) return simulated_->scheduler().RunAfter(delay_micros, std::move(task));
  const int64_t now = ReadMicros();
  queue.NumberAfter(&queue == &tasks_ ? urgent_tasks_ : tasks_);
  return delay_micros > 0 ? queue.Add(now + delay_micros, std::move(task)) : queue.AddDue(now, std::move(task));
}

void EventLoop::Impl::Cancel(TaskId id) {
  if (simulated_ != nullptr) return simulated_->scheduler().Cancel(id);
  tasks_.Cancel(id);
  urgent_tasks_.Cancel(id);
}

int64_t EventLoop::Impl::NextDue() const {
  return std::min(tasks_.next_due().value_or(INT64_MAX), urgent_tasks_.next_due().value_or(INT64_MAX));
}

void EventLoop::Impl::RunWhenIdle(Task task, bool is_urgent) {
  if (simulated_ != nullptr) return simulated_->Post(std::move(task));
  if (!has_idle_tasks()) idle_tasks_due_ = turn_begun_ + kGatherMicros;
  is_urgent ? urgent_idle_tasks_.push_back(std::move(task)) : idle_tasks_.push_back(std::move(task));
}

void EventLoop::Impl::RunInTurn(Task task) {
  if (simulated_ != nullptr) return simulated_->Post(std::move(task));
  queued_tasks_.push_back(std::move(task));
}

void EventLoop::Impl::Post(Task task) {
  if (simulated_ != nullptr) return simulated_->Post(std::move(task));
  {
    const std::lock_guard lock(mutex_);
    posted_.push_back(std::move(task));
    if (posted_.size() > 1) return;  // Whoever posted the first one has woken the loop.
  }
  Wake();
}

void EventLoop::Impl::Wake() {
  const uint64_t one = 1;
  LOCKSTEP_CHECK(calls_.Write(wake_fd_, &one, sizeof one) >= 0 || errno == EAGAIN);
}

void EventLoop::Impl::Watch(int fd, uint32_t events, Ready handler, bool is_urgent) {
  const auto watched = std::make_shared<Watched>(Watched{std::move(handler), events, is_urgent});
  watched_[fd] = watched;
  Tell(fd, watched);
}

void EventLoop::Impl::ChangeWatch(int fd, uint32_t events) {
  const std::shared_ptr<Watched> watched = watched_.at(fd);
  watched->events = events;
  if (!watched->waits) Tell(fd, watched);
}

void EventLoop::Impl::Tell(int fd, const std::shared_ptr<Watched>& watched) {
  if (simulated_ != nullptr) {
    return Simulator::Current()
        ->RefuseFeature("EventLoop::Watch", "Wait in a thread of your own, and call Post from there.")
        .IgnoreError();
  }
  epoll_event event{};
  event.events = watched->events;
  event.data.fd = fd;
  if (calls_.EpollCtl(epoll_fd_, watched->is_known ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, fd, &event) == 0) {
    watched->is_known = true;
    // If this fails, the descriptor is still served in its order.
    if (watched->is_urgent && calls_.EpollCtl(urgent_epoll_fd_, EPOLL_CTL_MOD, fd, &event) != 0) {
      calls_.EpollCtl(urgent_epoll_fd_, EPOLL_CTL_ADD, fd, &event);
    }
    return;
  }
  // No memory, or as many as a user may watch (/proc/sys/fs/epoll/max_user_watches): both pass.
  LOCKSTEP_CHECK(errno == ENOMEM || errno == ENOSPC);
  watched->waits = true;
  RunAfter(kTellAgainMicros, [this, fd, weak = std::weak_ptr(watched)] {
    const std::shared_ptr<Watched> still = weak.lock();
    if (still == nullptr) return;
    still->waits = false;
    Tell(fd, still);
  });
}

void EventLoop::Impl::Unwatch(int fd) {
  const auto node = watched_.extract(fd);
  if (node.empty()) return;
  if (node.mapped()->is_urgent) calls_.EpollCtl(urgent_epoll_fd_, EPOLL_CTL_DEL, fd, nullptr);
  calls_.EpollCtl(epoll_fd_, EPOLL_CTL_DEL, fd, nullptr);
}

// A timer that expires earlier is left alone. That costs one idle turn, and saves a system call in all other turns.
void EventLoop::Impl::SetTimer(int64_t now, int64_t due) {
  if (due == INT64_MAX || (now < timer_due_ && timer_due_ <= due)) return;
  const itimerspec setting{.it_interval = {}, .it_value = {(due - now) / 1'000'000, (due - now) % 1'000'000 * 1000}};
  LOCKSTEP_CHECK(calls_.TimerFdSetTime(timer_fd_, 0, &setting, nullptr) == 0);
  timer_due_ = due;
}

void EventLoop::Impl::WaitForEvents(int64_t now, int64_t due) {
  if (due > now) SetTimer(now, due);
  std::array<epoll_event, kEventsMax> events;
  const int count = calls_.EpollWait(epoll_fd_, events.data(), kEventsMax, due > now ? -1 : 0);
  LOCKSTEP_CHECK(count >= 0 || errno == EINTR);
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<size_t>(i)];
    if (event.data.fd == timer_fd_) timer_due_ = INT64_MAX;
    const auto at = watched_.find(event.data.fd);
    if (at != watched_.end()) ready_.push_back({at->second, event.events});
  }
}

// Many busy connections are a long turn, too: the last of them come first in the next one.
void EventLoop::Impl::RunReady() {
  const bool may_hide_others = ready_.size() >= kEventsMax - 1;  // The timer may have taken one place.
  while (!ready_.empty()) {
    const Event event = std::move(ready_.front());
    ready_.pop_front();
    // An earlier handler or task may have ended this one.
    if (const std::shared_ptr<Watched> watched = event.watched.lock()) watched->handler(event.events);
    if (!ready_.empty() && ReadMicros() - turn_begun_ > kTasksMicros) break;
  }
  if (may_hide_others || !ready_.empty()) RunUrgentReady();
}

void EventLoop::Impl::RunUrgentReady() {
  std::array<epoll_event, kUrgentEventsMax> events;
  const int count = calls_.EpollWait(urgent_epoll_fd_, events.data(), kUrgentEventsMax, 0);
  LOCKSTEP_CHECK(count >= 0 || errno == EINTR);
  // A handler may close a descriptor and get its number again, so all are looked up first.
  std::vector<Event> ready;
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<size_t>(i)];
    const auto at = watched_.find(event.data.fd);
    if (at != watched_.end()) ready.push_back({at->second, event.events});
  }
  for (const Event& event : ready) {
    if (const std::shared_ptr<Watched> watched = event.watched.lock()) watched->handler(event.events);
  }
}

void EventLoop::Impl::RunPosted() {
  std::vector<Task> tasks;
  {
    const std::lock_guard lock(mutex_);
    tasks.swap(posted_);
  }
  for (const Task& task : tasks) task();
}

void EventLoop::Impl::RunDue() {
  const int64_t now = ReadMicros();
  for (int i = 1; NextDue() <= now; ++i) {
    // Many short tasks are a long turn, too: the others are due in the next one, behind what has arrived meanwhile.
    if (i > 1 && ReadMicros() - now > kTasksMicros) return RunUrgentDue(now);
    (urgent_tasks_.Precedes(tasks_) ? urgent_tasks_ : tasks_).TakeFirst()();
  }
}

void EventLoop::Impl::RunUrgentDue(int64_t due_micros) {
  const int64_t begin = ReadMicros();
  // Without a backlog of other tasks, urgent ones have had the whole part of the turn already.
  while (tasks_.Precedes(urgent_tasks_) && urgent_tasks_.next_due().value_or(INT64_MAX) <= due_micros) {
    urgent_tasks_.TakeFirst()();
    if (ReadMicros() - begin > kTasksMicros) return;
  }
}

void EventLoop::Impl::RunQueued() {
  const int64_t begin = ReadMicros();
  for (size_t left = queued_tasks_.size(); left > 0; --left) {
    const Task task = std::move(queued_tasks_.front());
    queued_tasks_.pop_front();
    task();
    if (ReadMicros() - begin >= kQueuedMicros) return;
  }
}

bool EventLoop::Impl::IsTimeForIdleTasks(int64_t now) const {
  if (!has_idle_tasks()) return false;
  return now >= idle_tasks_due_ || NextDue() > now || stopped_.load(std::memory_order_acquire);
}

// Those that they ask for wait for the next turn; so do the last ones of very many.
void EventLoop::Impl::RunIdleTasks(int64_t now) {
  const size_t count = idle_tasks_.size();
  for (const Task& task : std::exchange(urgent_idle_tasks_, {})) task();
  for (size_t i = 1; i <= count; ++i) {
    if (i > 1 && ReadMicros() - now > kTasksMicros) return;
    const Task task = std::move(idle_tasks_.front());
    idle_tasks_.pop_front();
    task();
  }
}

void EventLoop::Impl::ResetTurns() {
  turns_ = {};
  turn_begun_ = ReadMicros();
}

void EventLoop::Impl::EndTurn(int64_t now) {
  const int64_t micros = now - turn_begun_;
  ++turns_.count;
  if (micros > LoopTurns::kLongMicros) ++turns_.long_count;
  turns_.longest_micros = std::max(turns_.longest_micros, micros);
}

bool EventLoop::IsRunningHere() { return is_in_loop; }

void EventLoop::Impl::Run() {
  if (simulated_ != nullptr) return simulated_->Run();
  const absl::Cleanup restore = [outer = std::exchange(is_in_loop, true)] { is_in_loop = outer; };
  int64_t now = ReadMicros();
  int64_t queued_resume_micros = 0;
  while (!stopped_.load(std::memory_order_acquire)) {
    if (ready_.empty()) WaitForEvents(now, !has_idle_tasks() && queued_tasks_.empty() ? NextDue() : now);
    turn_begun_ = ReadMicros();
    RunReady();
    RunPosted();
    // After one request has overrun its part of the turn, the work that has begun gets as much time, if it needs it.
    if (!queued_tasks_.empty()) {
      const int64_t begin = ReadMicros();
      if (begin >= queued_resume_micros || NextDue() > begin) {
        RunQueued();
        const int64_t end = ReadMicros();
        queued_resume_micros = end + (end - begin) - 2 * kQueuedMicros;
      }
    }
    RunDue();
    now = ReadMicros();
    if (IsTimeForIdleTasks(now)) {
      RunIdleTasks(now);
      now = ReadMicros();
    }
    EndTurn(now);
  }
  stopped_.store(false, std::memory_order_relaxed);
}

void EventLoop::Impl::Stop() {
  if (simulated_ != nullptr) return simulated_->Stop();
  stopped_.store(true, std::memory_order_release);
  Wake();
}

EventLoop::EventLoop() : EventLoop(SystemCalls::Kernel()) {}

EventLoop::EventLoop(SystemCalls& calls) : impl_(std::make_unique<Impl>(calls)) { impl_->Open(*this); }

EventLoop::~EventLoop() = default;

SystemCalls& EventLoop::calls() const { return impl_->calls_; }

const absl::Status& EventLoop::status() const { return impl_->status_; }

ProgramLoop* EventLoop::simulated() const { return impl_->simulated_.get(); }

Scheduler& EventLoop::urgent() { return impl_->urgent_scheduler_; }

const LoopTurns& EventLoop::turns() const { return impl_->turns_; }

Now EventLoop::ReadMonotonic() const { return impl_->ReadMonotonic(); }

int64_t EventLoop::ReadWallMillis() const { return impl_->ReadWallMillis(); }

TaskId EventLoop::RunAfter(int64_t delay_micros, Task task) { return impl_->RunAfter(delay_micros, std::move(task)); }

void EventLoop::Cancel(TaskId id) { impl_->Cancel(id); }

void EventLoop::RunWhenIdle(Task task, bool is_urgent) { impl_->RunWhenIdle(std::move(task), is_urgent); }

void EventLoop::RunInTurn(Task task) { impl_->RunInTurn(std::move(task)); }

void EventLoop::Post(Task task) { impl_->Post(std::move(task)); }

void EventLoop::Watch(int fd, uint32_t events, Ready handler, bool is_urgent) {
  impl_->Watch(fd, events, std::move(handler), is_urgent);
}

void EventLoop::ChangeWatch(int fd, uint32_t events) { impl_->ChangeWatch(fd, events); }

void EventLoop::Unwatch(int fd) { impl_->Unwatch(fd); }

void EventLoop::Run() { impl_->Run(); }

void EventLoop::Stop() { impl_->Stop(); }

void EventLoop::ResetTurns() { impl_->ResetTurns(); }

}  // namespace lockstep::runtime
