#include "sim/recording/scenario_record.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <type_traits>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "sim/rare_moments.h"

namespace lockstep::sim {
namespace {

// A trace states the revision of the simulator's rules that its run followed. The simulator has only this one.
constexpr int64_t kSimulatorRevision = 1;

struct StackFlag {
  const char* name;
  Stack stack;
};

// The stacks `core` and `full` have none of these flags.
constexpr auto kStackFlags = std::to_array<StackFlag>({
    {"services", Stack::kService},
    {"member_stack", Stack::kMember},
    {"multi_stack", Stack::kMulti},
    {"application_stack", Stack::kApplication},
    {"adapter_stack", Stack::kAdapter},
});

// A StoredScenario has the numbers of a trace's header, which names the stack by flags.
struct StoredScenario {
  Scenario scenario;
  bool has_whole_nodes = false;
  std::array<bool, kStackFlags.size()> stack_flags = {};
  int64_t revision = kSimulatorRevision;
};

template <typename Stored, typename Visitor>
void VisitStored(Stored& stored, const Visitor& visit) {
  VisitFields(stored.scenario, visit);
  visit("full_stack", stored.has_whole_nodes);
  for (size_t i = 0; i < kStackFlags.size(); ++i) visit(kStackFlags[i].name, stored.stack_flags[i]);
  visit("revision", stored.revision);
}

StoredScenario StoredOf(const Scenario& scenario) {
  StoredScenario stored{.scenario = scenario, .has_whole_nodes = scenario.has_whole_nodes()};
  for (size_t i = 0; i < kStackFlags.size(); ++i) stored.stack_flags[i] = scenario.stack == kStackFlags[i].stack;
  return stored;
}

Scenario ScenarioOf(const StoredScenario& stored) {
  Scenario scenario = stored.scenario;
  scenario.stack = stored.has_whole_nodes ? Stack::kFull : Stack::kCore;
  for (size_t i = 0; i < kStackFlags.size(); ++i) {
    if (stored.stack_flags[i]) scenario.stack = kStackFlags[i].stack;
  }
  if (stored.revision == 0) scenario.keeps_default_settings = true;
  return scenario;
}

// Whether `value` is one of Field's; 64-bit fields take every bit pattern.
template <typename Field>
bool Fits(int64_t value) {
  if constexpr (sizeof(Field) == sizeof(int64_t)) {
    return true;
  } else {
    return value >= static_cast<int64_t>(std::numeric_limits<Field>::min()) &&
           value <= static_cast<int64_t>(std::numeric_limits<Field>::max());
  }
}

// A trace has these fields only where they are not 0.
bool IsOptional(std::string_view name) {
  return name.starts_with("rare_") || name.starts_with("steady_") || name == "adapter_stack" || name == "revision" ||
         name == "keeps_default_settings" || name.starts_with("disturbance_");
}

// Fields that traces of the first release do not have. Nothing, or no, means: as it was then.
bool IsYounger(std::string_view name) {
  return name == "member_stack" || name == "by_client" || name == "disk_engine" || name == "durable_every" ||
         name == "calm_timeouts" || name == "by_members" || name == "clients_per_caller" || name == "caller_window" ||
         name == "suspends_lease_holders" || name == "options.stalled_checks_max" || name == "multi_stack" ||
         name == "application_stack" || name == "options.defers_to_rivals" || name == "options.rules_revision" ||
         IsOptional(name);
}

struct Range {
  const char* name;
  int64_t value;
  int64_t low;
  int64_t high;
};

// What a run can be given without taking all memory or never ending; wider than anything that is drawn.
absl::Status CheckRanges(const StoredScenario& stored) {
  const Scenario& s = stored.scenario;
  constexpr int64_t kHourMicros = 3'600'000'000;
  constexpr int64_t kMany = 1'000'000'000;
  constexpr int64_t kMillion = 1'000'000;
  const Range ranges[] = {
      {"servers", s.servers, 1, 9},
      {"founders", s.founders, 1, s.servers},
      {"founding_learners", s.founding_learners, 0, int64_t{s.founders} - 1},
      {"safety_micros", s.safety_micros, 0, kHourMicros},
      {"liveness_bound_micros", s.liveness_bound_micros, 0, kHourMicros},
      {"rare_fault", s.rare_fault, 0, kRareFaults - 1},
      {"revision", stored.revision, 0, kSimulatorRevision},
      {"disturbance_1", s.disturbances[0], 0, kFaultCount},
      {"disturbance_2", s.disturbances[1], 0, kFaultCount},
      {"disturbance_3", s.disturbances[2], 0, kFaultCount},
      {"calm_timeouts", s.calm_timeouts, 0, 1000},
      {"steps_max", static_cast<int64_t>(s.steps_max), 0, kMany},
      {"election_timeout_micros", s.election_timeout_micros, 1, kHourMicros},
      {"heartbeat_micros", s.heartbeat_micros, 1, kHourMicros},
      {"network_delay_min_micros", s.network_delay_min_micros, 0, s.network_delay_max_micros},
      {"network_delay_max_micros", s.network_delay_max_micros, 0, kHourMicros},
      {"disk_delay_min_micros", s.disk_delay_min_micros, 0, s.disk_delay_max_micros},
      {"disk_delay_max_micros", s.disk_delay_max_micros, 0, kHourMicros},
      {"apply_delay_max_micros", s.apply_delay_max_micros, 0, kHourMicros},
      {"steady_sync_micros", s.steady_sync_micros, 0, kHourMicros},
      {"steady_link_micros", s.steady_link_micros, 0, kHourMicros},
      {"clock_drift_ppm_max", s.clock_drift_ppm_max, 0, kMillion},
      {"clock_error_max_micros", s.clock_error_max_micros, 0, kHourMicros},
      {"clients", s.clients, 0, 1000},
      {"keys", s.keys, 1, kMillion},
      {"think_time_max_micros", s.think_time_max_micros, 0, kHourMicros},
      {"request_timeout_micros", s.request_timeout_micros, 1, kHourMicros},
      {"attempts_max", s.attempts_max, 0, kMillion},
      {"snapshot_bytes_max", s.snapshot_bytes_max, 0, kMany},
      {"command_bytes_max", s.command_bytes_max, 0, kMany},
      {"fault_interval_micros", s.fault_interval_micros, 1, kHourMicros},
      {"fault_duration_max_micros", s.fault_duration_max_micros, 0, kHourMicros},
  };
  for (const Range& range : ranges) {
    if (range.value >= range.low && range.value <= range.high) continue;
    return absl::InvalidArgumentError(absl::StrCat("the scenario's '", range.name, "' is ", range.value, "; expected ",
                                                   range.low, " to ", range.high));
  }
  return ValidateOptions(s.options);
}

}  // namespace

void ToProto(const Scenario& from, traces::proto::Scenario* to) {
  to->clear_fields();
  const StoredScenario stored = StoredOf(from);
  VisitStored(stored, [to](const char* name, const auto& value) {
    if (value == 0 && IsOptional(name)) return;
    traces::proto::ScenarioField* field = to->add_fields();
    field->set_name(name);
    field->set_value(static_cast<int64_t>(value));
  });
}

absl::StatusOr<Scenario> FromProto(const traces::proto::Scenario& from) {
  std::map<std::string, int64_t> values;
  for (const traces::proto::ScenarioField& field : from.fields()) {
    if (!values.emplace(field.name(), field.value()).second) {
      return absl::UnimplementedError(absl::StrCat("the scenario has '", field.name(), "' twice"));
    }
  }
  StoredScenario stored;
  absl::Status status;
  VisitStored(stored, [&](const char* name, auto& field) {
    using Field = std::remove_reference_t<decltype(field)>;
    const auto value = values.find(name);
    if (!status.ok()) return;
    // What is younger than the trace was not there: a fault did not strike.
    if (value == values.end() && (FaultNamed(name).has_value() || IsYounger(name))) {
      field = Field{};
    } else if (value == values.end()) {
      status = absl::UnimplementedError(
          absl::StrCat("the scenario has no '", name, "': the trace is of another version of lockstep"));
    } else if (!Fits<Field>(value->second)) {
      status = absl::InvalidArgumentError(absl::StrCat("the scenario's '", name, "' cannot be ", value->second));
    } else {
      field = static_cast<Field>(value->second);
      values.erase(value);
    }
  });
  if (!status.ok()) return status;
  if (!values.empty()) {
    return absl::UnimplementedError(absl::StrCat("the scenario has a '", values.begin()->first,
                                                 "', unknown here: the trace is of another version of lockstep"));
  }
  if (status = CheckRanges(stored); !status.ok()) return status;
  return ScenarioOf(stored);
}

bool HasEarlierRules(const traces::proto::Scenario& record) {
  return std::ranges::none_of(record.fields(), [](const traces::proto::ScenarioField& field) {
    return field.name() == "revision" && field.value() == kSimulatorRevision;
  });
}

}  // namespace lockstep::sim
