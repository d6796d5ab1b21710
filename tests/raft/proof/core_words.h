// Words encodes the core's values in full, for the decoders that tools/coq/decoders.py generates.
//
// A number is a varint, and a signed one is first cast to unsigned. A sequence or an optional begins with its length,
// and a variant with the position of its alternative.
#ifndef LOCKSTEP_TESTS_RAFT_PROOF_CORE_WORDS_H_
#define LOCKSTEP_TESTS_RAFT_PROOF_CORE_WORDS_H_

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <type_traits>
#include <variant>

#include "core/log.h"
#include "tests/raft/proof/core_fields.h"

namespace lockstep::proof {

class Words {
 public:
  // Writes one record to standard output.
  template <typename... Values>
  void Write(char tag, const Values&... values) {
    buffer_.assign(1, tag);
    (Put(values), ...);
    if (std::fwrite(buffer_.data(), 1, buffer_.size(), stdout) != buffer_.size()) std::exit(2);
  }

 private:
  void Put(const Log& log) {
    Put(log.base());
    Put(log.last_index() - log.base_index());
    for (Index index = log.base_index(); index != log.last_index(); ++index) Put(log.At(index + 1));
    Put(log.configurations());
  }

  template <typename T>
  void Put(const T& value) {
    if constexpr (std::is_same_v<T, char>) {
      Put(static_cast<unsigned char>(value));
    } else if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
      auto number = static_cast<uint64_t>(value);
      for (; number >= 0x80; number >>= 7) buffer_ += static_cast<char>(number | 0x80);
      buffer_ += static_cast<char>(number);
    } else if constexpr (requires { value.begin(); }) {
      Put(value.size());
      for (const auto& element : value) Put(element);
    } else if constexpr (requires { value.has_value(); }) {
      Put(value.has_value());
      if (value.has_value()) Put(*value);
    } else if constexpr (requires { value.valueless_by_exception(); }) {
      Put(value.index());
      std::visit([this](const auto& alternative) { this->Put(alternative); }, value);
    } else {
      ForEachField(value, [this](const auto& field) { this->Put(field); });
    }
  }

  std::string buffer_;
};

}  // namespace lockstep::proof

#endif  // LOCKSTEP_TESTS_RAFT_PROOF_CORE_WORDS_H_
