// This plugin calls a function of the test while it is being loaded. $CALL_AT_LOAD has the function's address.
#include <cstdlib>

namespace {

__attribute__((constructor)) void CallAtLoad() {
  const char* const address = std::getenv("CALL_AT_LOAD");
  // NOLINTNEXTLINE(performance-no-int-to-ptr): The test exports no symbols.
  if (address != nullptr) reinterpret_cast<void (*)()>(std::strtoull(address, nullptr, 10))();
}

}  // namespace
