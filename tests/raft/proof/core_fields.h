// ForEachField visits the members of one of the core's structs in the order of their declaration.
//
// It names no member, so a new one is neither missed nor needs a change here, unless its struct gets a new size.
#ifndef LOCKSTEP_TESTS_RAFT_PROOF_CORE_FIELDS_H_
#define LOCKSTEP_TESTS_RAFT_PROOF_CORE_FIELDS_H_

#include <cstddef>
#include <type_traits>

namespace lockstep::proof {

struct AnyField {
  template <typename T>
  operator T&() const;  // NOLINT(google-explicit-constructor): it must initialize a member of any type.
};

template <typename Struct, typename... Fields>
constexpr size_t CountFields() {
  if constexpr (requires { Struct{Fields{}..., AnyField{}}; }) {
    return CountFields<Struct, Fields..., AnyField>();
  } else {
    return sizeof...(Fields);
  }
}

#define LOCKSTEP_VISIT_FIELDS(size, ...)                              \
  if constexpr (kCount == (size)) {                                   \
    auto& [__VA_ARGS__] = value;                                      \
    [&visit](auto&... fields) { (visit(fields), ...); }(__VA_ARGS__); \
  } else

template <typename Struct, typename Visitor>
void ForEachField([[maybe_unused]] Struct& value, [[maybe_unused]] const Visitor& visit) {
  constexpr size_t kCount = CountFields<std::remove_const_t<Struct>>();
  // clang-format off
  LOCKSTEP_VISIT_FIELDS(1, a)
  LOCKSTEP_VISIT_FIELDS(2, a, b)
  LOCKSTEP_VISIT_FIELDS(3, a, b, c)
  LOCKSTEP_VISIT_FIELDS(4, a, b, c, d)
  LOCKSTEP_VISIT_FIELDS(5, a, b, c, d, e)
  LOCKSTEP_VISIT_FIELDS(6, a, b, c, d, e, f)
  LOCKSTEP_VISIT_FIELDS(7, a, b, c, d, e, f, g)
  LOCKSTEP_VISIT_FIELDS(8, a, b, c, d, e, f, g, h)
  LOCKSTEP_VISIT_FIELDS(9, a, b, c, d, e, f, g, h, i)
  LOCKSTEP_VISIT_FIELDS(11, a, b, c, d, e, f, g, h, i, j, k)
  LOCKSTEP_VISIT_FIELDS(15, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o)
  LOCKSTEP_VISIT_FIELDS(17, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q)
  LOCKSTEP_VISIT_FIELDS(24, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x) {
    static_assert(kCount == 0, "add a line for structs with this many members");
  }
  // clang-format on
}

#undef LOCKSTEP_VISIT_FIELDS

}  // namespace lockstep::proof

#endif  // LOCKSTEP_TESTS_RAFT_PROOF_CORE_FIELDS_H_
