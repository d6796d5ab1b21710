#include "sim/member/procedure.h"

namespace lockstep::sim::member {
namespace {

constexpr int64_t kRetryMicros = 40'000;

}  // namespace

void Procedure::Do(std::function<void()> action) {
  Retry("", [action = std::move(action)](const std::function<void(bool)>& done) {
    action();
    done(true);
  });
}

void Procedure::Await(std::string what, std::function<bool()> condition) {
  Retry(std::move(what),
        [condition = std::move(condition)](const std::function<void(bool)>& done) { done(condition()); });
}

void Procedure::Sleep(int64_t micros) {
  Retry("", [this, micros](std::function<void(bool)> done) {
    context_.tasks.RunAfter(micros, [done = std::move(done)] { done(true); });
  });
}

void Procedure::Retry(std::string what, Attempt attempt) {
  steps_.push_back({std::move(what), std::move(attempt)});
  if (steps_.size() == 1) timer_.Set(0, [this] { RunStep(); });
}

void Procedure::RetryOnMember(std::string what, std::function<void(const Host&, Done)> attempt) {
  Retry(std::move(what), [this, attempt = std::move(attempt)](Done done) {
    const Host* const host = fleet_.PickListeningMember();
    if (host == nullptr) return done(false);
    attempt(*host, std::move(done));
  });
}

void Procedure::RunStep() {
  // The attempt is copied, because it may finish, and so be removed, within this call.
  const Attempt attempt = steps_.front().attempt;
  attempt([this](bool is_done) {
    if (is_done) {
      if (!steps_.front().what.empty()) context_.Log(0, "operator: done: " + steps_.front().what);
      steps_.pop_front();
      last_error_.clear();
    }
    if (!steps_.empty()) timer_.Set(is_done ? 0 : kRetryMicros, [this] { RunStep(); });
  });
}

std::string Procedure::Describe() const {
  return last_error_.empty() ? steps_.front().what : steps_.front().what + " (" + last_error_ + ")";
}

}  // namespace lockstep::sim::member
