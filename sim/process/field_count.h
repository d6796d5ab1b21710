// kHasFields counts the fields of a structure, so that the build fails if an API has an option that no client draws.
#ifndef LOCKSTEP_SIM_PROCESS_FIELD_COUNT_H_
#define LOCKSTEP_SIM_PROCESS_FIELD_COUNT_H_

#include <cstddef>
#include <utility>

namespace lockstep::sim {

struct AnyField {
  template <typename T>
  operator T() const;  // NOLINT(google-explicit-constructor)
};
template <typename T, size_t... kIndexes>
constexpr bool TakesFields(std::index_sequence<kIndexes...> /*indexes*/) {
  return requires { T{(static_cast<void>(kIndexes), AnyField())...}; };
}
template <typename T, size_t kCount>
constexpr bool kHasFields = TakesFields<T>(std::make_index_sequence<kCount>()) &&
                            !TakesFields<T>(std::make_index_sequence<kCount + 1>());

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_FIELD_COUNT_H_
