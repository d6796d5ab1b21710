// FrozenState takes a point-in-time view of a state machine (Freeze), and converts its exceptions to errors.
#ifndef LOCKSTEP_RUNTIME_DRIVER_FROZEN_STATE_H_
#define LOCKSTEP_RUNTIME_DRIVER_FROZEN_STATE_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "runtime/machine/exceptions.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

// Wraps the SnapshotSource of a state machine, and converts the exceptions that it throws to errors.
class FrozenState final : public SnapshotSource {
 public:
  // Returns the result of `machine.Freeze()`. Errors: Internal if that throws or returns null.
  static absl::StatusOr<std::unique_ptr<SnapshotSource>> Of(StateMachine& machine) {
    return CatchExceptions("Freeze", [&machine]() -> absl::StatusOr<std::unique_ptr<SnapshotSource>> {
      std::unique_ptr<SnapshotSource> source = machine.Freeze();
      if (source == nullptr) return absl::InternalError("the state machine's Freeze returned null");
      return std::make_unique<FrozenState>(std::move(source));
    });
  }

  explicit FrozenState(std::unique_ptr<SnapshotSource> inner) : inner_(std::move(inner)) {}

  bool Seek() override {
    if (!seek_status_.ok()) return false;
    const auto seeks = CatchExceptions("a snapshot's Seek", [this] { return absl::StatusOr<bool>(inner_->Seek()); });
    seek_status_ = seeks.status();
    return seeks.value_or(false);
  }
  bool Await(std::function<void()> found) override { return inner_->Await(std::move(found)); }
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    if (!seek_status_.ok()) return seek_status_;
    return CatchExceptions("a snapshot's Read", [&] { return inner_->Read(bytes_wanted); });
  }

 private:
  const std::unique_ptr<SnapshotSource> inner_;
  absl::Status seek_status_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_FROZEN_STATE_H_
