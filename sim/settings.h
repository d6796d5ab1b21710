// Settings draws the fields of one of the product's structures of options, so that a test can show that each changes
// some run (stacks/settings_test.cc). unsimulated_settings.txt lists the fields that do not pass through it.
#ifndef LOCKSTEP_SIM_SETTINGS_H_
#define LOCKSTEP_SIM_SETTINGS_H_

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <type_traits>

#include "sim/world.h"

namespace lockstep::sim {

// Returns true if the run may have settings that hold its load back, or that its exact checks do not expect.
inline bool VariesSettings(const Scenario& scenario) {
  return !scenario.keeps_default_settings && !scenario.steady_load && !scenario.has_disturbances();
}

template <typename Structure>
class Settings {
 public:
  // `world` and `options` outlive this object. `name` is that of the structure.
  Settings(const World& world, const char* name, Structure& options) : world_(world), name_(name), options_(options) {}

  // Declares a field that the scenario has decided already.
  template <typename Value>
  void Declare(std::string_view name, Value Structure::*field) {
    if (world_.observer == nullptr) return;
    static const Structure kDefaults;
    const bool differs = options_.*field != kDefaults.*field;
    if (world_.observer->KeepsDefault(std::string(name_).append("::").append(name), differs))
      options_.*field = kDefaults.*field;
  }

  // Sets a field to one of `values` in a quarter of the runs that vary their settings. The choice depends only
  // on the seed and the name, so all servers agree, and a new setting shifts no other draw.
  template <typename Value>
  void Draw(std::string_view name, Value Structure::*field, std::initializer_list<std::type_identity_t<Value>> values) {
    const Scenario& scenario = world_.scenario;
    uint64_t seed = scenario.seed;
    for (const char letter : name) seed = seed * 131 + static_cast<uint8_t>(letter);
    const uint64_t index = Choices::Seeded(seed).Below(4 * values.size());
    if (VariesSettings(scenario) && index < values.size()) options_.*field = values.begin()[index];
    Declare(name, field);
  }

 private:
  const World& world_;
  const char* const name_;
  Structure& options_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SETTINGS_H_
