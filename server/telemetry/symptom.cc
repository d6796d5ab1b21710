#include "server/telemetry/symptom.h"

#include <algorithm>

#include "absl/strings/str_format.h"

namespace lockstep::server {

std::string SecondsText(int64_t micros) {
  return absl::StrFormat("%d.%03ds", micros / 1'000'000, micros / 1'000 % 1'000);
}

bool Symptom::Add(int64_t from_micros, int64_t now_micros) {
  if (!episode_.has_value()) episode_.emplace(from_micros);
  episode_->Add(from_micros, now_micros);
  if (!episode_->IsSignificant(unit_micros_) || now_micros < next_line_micros_.value_or(now_micros)) return false;
  next_line_micros_ = now_micros + std::min(episode_->micros() + 3 * unit_micros_, EventLimiter::kMicros);
  return true;
}

void Symptom::Warn(Fields fields) const {
  fields.insert(fields.begin(), subject_.begin(), subject_.end());
  log_.Write(LogLevel::kWarn, message_, fields);
}

void Symptom::Poll(int64_t now_micros) {
  if (!episode_.has_value() || !episode_->IsOverAt(now_micros, unit_micros_)) return;
  if (next_line_micros_.has_value()) {
    Fields fields = {{"from", message_}, {"lasted", SecondsText(episode_->micros())}};
    fields.insert(fields.end(), subject_.begin(), subject_.end());
    log_.Write(LogLevel::kInfo, "recovered", fields);
  }
  episode_.reset();
  next_line_micros_.reset();
}

}  // namespace lockstep::server
