#include "extras/groups/client/objects/object_client.h"

#include <atomic>
#include <deque>
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/client/objects/object_caller.h"
#include "runtime/posix/thread_primitives.h"

namespace lockstep {
namespace {

using client::ObjectCaller;

template <typename Result>
Result Refusal(absl::Status status) {
  if constexpr (std::is_same_v<Result, ObjectWriteResult>) {
    return {Outcome::kRefused, std::move(status), {}};
  } else {
    return status;
  }
}

// A Mailbox lets the client's thread run tasks on a thread that is blocked in an operation.
class Mailbox {
 public:
  // A Handle lets other threads post tasks to the mailbox. The tasks are dropped once the blocked thread has
  // returned from the operation, which happens early if the user's source or sink callback throws.
  using Handle = std::weak_ptr<Mailbox>;

  static void Send(const Handle& handle, std::function<void()> task) {
    const std::shared_ptr<Mailbox> mailbox = handle.lock();
    if (mailbox == nullptr) return;
    const std::lock_guard lock(mailbox->mutex_);
    mailbox->tasks_.push_back(std::move(task));
    mailbox->arrived_.NotifyOne();
  }

  void RunNext() {
    std::unique_lock lock(mutex_);
    arrived_.Wait(lock, [this] { return !tasks_.empty(); });
    const std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    task();
  }

 private:
  std::mutex mutex_;
  runtime::threading::Condition arrived_;
  std::deque<std::function<void()>> tasks_;
};

// Returns a callback that runs `progress` on the user's thread, which is waiting in a blocking method.
ObjectProgress Forward(const Mailbox::Handle& mailbox, const ObjectProgress* progress) {
  if (progress == nullptr) return nullptr;
  return [mailbox, progress](uint64_t bytes) { Mailbox::Send(mailbox, [progress, bytes] { (*progress)(bytes); }); };
}

// Calls `source` until the buffer is full or the object ends.
absl::StatusOr<size_t> FillBuffer(const ObjectSource& source, std::span<char> buffer) {
  size_t filled = 0;
  while (filled < buffer.size()) {
    const absl::StatusOr<size_t> count = source(buffer.subspan(filled));
    if (!count.ok()) return count;
    if (*count == 0) break;
    if (*count > buffer.size() - filled) {
      return absl::InvalidArgumentError("the source returned more bytes than its buffer holds");
    }
    filled += *count;
  }
  return filled;
}

void GetIntoString(const ObjectCaller& caller, uint64_t group, std::string key, const ObjectRange& range,
                   std::function<void(absl::StatusOr<std::string>)> done) {
  auto all = std::make_shared<std::string>();
  const auto append = [all](std::string_view bytes, const std::function<void(absl::Status)>& consumed) {
    if (all->size() + bytes.size() > ObjectClient::kPendingBytesMax) {
      return consumed(absl::OutOfRangeError(absl::StrCat("the range exceeds ", ObjectClient::kPendingBytesMax,
                                                         " bytes; read it into a sink, or in parts")));
    }
    all->append(bytes);
    consumed(absl::OkStatus());
  };
  caller.Get(group, std::move(key), range, append, nullptr,
             [all, done = std::move(done)](const absl::StatusOr<ObjectInfo>& object) {
               if (!object.ok()) return done(object.status());
               done(std::move(*all));
             });
}

}  // namespace

class ObjectClient::Impl : public std::enable_shared_from_this<Impl> {
 public:
  template <typename Result>
  using Done = std::function<void(Result)>;

  Impl(Client& client, const ObjectClientOptions& options) : client_(client), options_(options) {}

  // Calls `start(caller, done)` on the client's thread. `bytes` counts against kPendingBytesMax until the
  // operation ends.
  template <typename Result, typename Start>
  void Submit(uint64_t bytes, Done<Result> done, Start start) {
    const size_t count = ++pending_;
    const uint64_t held = pending_bytes_ += bytes;
    Done<Result> finish = [self = shared_from_this(), bytes, done = std::move(done)](Result result) {
      --self->pending_;
      self->pending_bytes_ -= bytes;
      done(std::move(result));
    };
    if (!client_.status().ok()) return finish(Refusal<Result>(client_.status()));
    if (count > kPendingOperationsMax || (count > 1 && held > kPendingBytesMax)) {
      return finish(Refusal<Result>(absl::UnavailableError("too many operations are pending; wait for some to end")));
    }
    Done<Result> deferred = [&client = client_, finish = std::move(finish)](Result result) mutable {
      client.Defer([finish = std::move(finish), result = std::move(result)]() mutable { finish(std::move(result)); });
    };
    Post([options = options_, start = std::move(start), finish = std::move(deferred)](
             client::MultiCaller& caller) mutable { start(ObjectCaller(caller, options), std::move(finish)); });
  }

  // Calls `start(caller, mailbox, done)` on the client's thread, and runs the mailbox's tasks until the result arrives.
  template <typename Result, typename Start>
  Result Await(Start start) {
    if (!client_.status().ok()) return Refusal<Result>(client_.status());
    if (client_.IsOwnThread()) {
      return Refusal<Result>(absl::FailedPreconditionError("a callback may not wait for its own client"));
    }
    const auto mailbox = std::make_shared<Mailbox>();
    std::optional<Result> result;
    Post([options = options_, start = std::move(start), handle = Mailbox::Handle(mailbox),
          slot = &result](client::MultiCaller& caller) mutable {
      start(ObjectCaller(caller, options), handle, [handle, slot](Result given) {
        Mailbox::Send(handle, [slot, given = std::move(given)]() mutable { *slot = std::move(given); });
      });
    });
    while (!result.has_value()) mailbox->RunNext();
    return *std::move(result);
  }

  // Submit and Await have checked Client::status(), so Client::Post fails only during the client's destructor, which
  // discards new requests.
  void Post(std::function<void(client::MultiCaller&)> task) { client_.Post(std::move(task)).IgnoreError(); }

 private:
  Client& client_;
  const ObjectClientOptions options_;
  std::atomic<size_t> pending_{0};
  std::atomic<uint64_t> pending_bytes_{0};
};

ObjectClient::ObjectClient(Client& client, const ObjectClientOptions& options)
    : impl_(std::make_shared<Impl>(client, options)) {}

// ---- Blocking methods ----
//
// The closures below capture some arguments by reference. Only tasks that run on the blocked calling thread
// dereference them.

ObjectWriteResult ObjectClient::Put(uint64_t group, std::string key, std::string bytes) const {
  return impl_->Await<ObjectWriteResult>(
      [group, key = std::move(key), bytes = std::move(bytes)](const ObjectCaller& caller, auto&, auto done) mutable {
        caller.Put(group, std::move(key), std::move(bytes), nullptr, done);
      });
}

ObjectWriteResult ObjectClient::Put(uint64_t group, std::string key, const ObjectSource& source,
                                    const ObjectProgress& progress) const {
  if (source == nullptr) return Refusal<ObjectWriteResult>(absl::InvalidArgumentError("the source is null"));
  return impl_->Await<ObjectWriteResult>(
      [impl = impl_.get(), group, key = std::move(key), &source, report = progress != nullptr ? &progress : nullptr](
          const ObjectCaller& caller, const Mailbox::Handle& mailbox, auto done) {
        const ObjectCaller::Source forward = [impl, mailbox, &source](std::span<char> buffer, auto filled) {
          Mailbox::Send(mailbox, [impl, &source, buffer, filled] {
            impl->Post([filled, count = FillBuffer(source, buffer)](client::MultiCaller&) { filled(count); });
          });
        };
        caller.Put(group, key, forward, Forward(mailbox, report), done);
      });
}

absl::StatusOr<std::string> ObjectClient::Get(uint64_t group, std::string key, const ObjectRange& range) const {
  return impl_->Await<absl::StatusOr<std::string>>(
      [group, key = std::move(key), range](const ObjectCaller& caller, auto&, auto done) {
        GetIntoString(caller, group, key, range, done);
      });
}

absl::StatusOr<ObjectInfo> ObjectClient::Get(uint64_t group, std::string key, const ObjectRange& range,
                                             const ObjectSink& sink, const ObjectProgress& progress) const {
  if (sink == nullptr) return absl::InvalidArgumentError("the sink is null");
  return impl_->Await<absl::StatusOr<ObjectInfo>>(
      [impl = impl_.get(), group, key = std::move(key), range, &sink,
       report = progress != nullptr ? &progress : nullptr](const ObjectCaller& caller, const Mailbox::Handle& mailbox,
                                                           auto done) {
        const ObjectCaller::Sink forward = [impl, mailbox, &sink](std::string_view bytes, auto consumed) {
          Mailbox::Send(mailbox, [impl, &sink, bytes, consumed] {
            impl->Post([consumed, status = sink(bytes)](client::MultiCaller&) { consumed(status); });
          });
        };
        caller.Get(group, key, range, forward, Forward(mailbox, report), done);
      });
}

absl::StatusOr<ObjectInfo> ObjectClient::Stat(uint64_t group, std::string key) const {
  return impl_->Await<absl::StatusOr<ObjectInfo>>(
      [group, key = std::move(key)](const ObjectCaller& caller, auto&, auto done) { caller.Stat(group, key, done); });
}

absl::StatusOr<ObjectPage> ObjectClient::List(uint64_t group, std::string prefix, std::string after,
                                              size_t limit) const {
  return impl_->Await<absl::StatusOr<ObjectPage>>(
      [group, prefix = std::move(prefix), after = std::move(after), limit](
          const ObjectCaller& caller, auto&, auto done) { caller.List(group, prefix, after, limit, done); });
}

ObjectWriteResult ObjectClient::Delete(uint64_t group, std::string key) const {
  return impl_->Await<ObjectWriteResult>(
      [group, key = std::move(key)](const ObjectCaller& caller, auto&, auto done) { caller.Delete(group, key, done); });
}

// ---- Asynchronous methods ----

void ObjectClient::PutAsync(uint64_t group, std::string key, std::string bytes, WriteDone done) const {
  const uint64_t size = bytes.size();
  impl_->Submit(
      size, std::move(done),
      [group, key = std::move(key), bytes = std::move(bytes)](const ObjectCaller& caller, auto finish) mutable {
        caller.Put(group, std::move(key), std::move(bytes), nullptr, std::move(finish));
      });
}

void ObjectClient::GetAsync(uint64_t group, std::string key, const ObjectRange& range,
                            std::function<void(absl::StatusOr<std::string>)> done) const {
  impl_->Submit(0, std::move(done), [group, key = std::move(key), range](const ObjectCaller& caller, auto finish) {
    GetIntoString(caller, group, key, range, std::move(finish));
  });
}

void ObjectClient::StatAsync(uint64_t group, std::string key,
                             std::function<void(absl::StatusOr<ObjectInfo>)> done) const {
  impl_->Submit(0, std::move(done), [group, key = std::move(key)](const ObjectCaller& caller, auto finish) {
    caller.Stat(group, key, std::move(finish));
  });
}

void ObjectClient::ListAsync(uint64_t group, std::string prefix, std::string after, size_t limit,
                             std::function<void(absl::StatusOr<ObjectPage>)> done) const {
  impl_->Submit(
      0, std::move(done),
      [group, prefix = std::move(prefix), after = std::move(after), limit](const ObjectCaller& caller, auto finish) {
        caller.List(group, prefix, after, limit, std::move(finish));
      });
}

void ObjectClient::DeleteAsync(uint64_t group, std::string key, WriteDone done) const {
  impl_->Submit(0, std::move(done), [group, key = std::move(key)](const ObjectCaller& caller, auto finish) {
    caller.Delete(group, key, std::move(finish));
  });
}

}  // namespace lockstep
