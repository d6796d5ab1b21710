// This file sizes the memory for the body of an HTTP request.
#ifndef LOCKSTEP_SERVER_HTTP_BODY_RESERVATION_H_
#define LOCKSTEP_SERVER_HTTP_BODY_RESERVATION_H_

#include <algorithm>
#include <cstddef>
#include <string>

#include "runtime/limits/memory_budget.h"

namespace lockstep::server {

// Returns how much to reserve for a body of at most `bytes_max`, which is the server's limit if the client has
// announced no length. A quarter of the account's scale can make all other reservations wait, so more is charged only
// as it arrives.
inline size_t BodyReservation(const runtime::MemoryHolder& holder, size_t bytes_max) {
  return std::min(bytes_max, holder.budget().scale(runtime::Account::kRequests) / 4 + 1);
}

// Unlike std::string::reserve, this function also shrinks, and does not double the capacity.
inline void SetCapacity(std::string& text, size_t bytes) {
  std::string exact;
  exact.reserve(std::max(bytes, text.size()));
  text.swap(exact.append(text));
}

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_BODY_RESERVATION_H_
