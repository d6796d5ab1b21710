#include "server/embed/loader.h"

#include <dlfcn.h>
#include <unwind.h>

#include <string_view>

namespace lockstep::kv::internal {

bool IsInsideDlopen() {
  bool is_inside = false;
  const _Unwind_Trace_Fn visit = [](_Unwind_Context* frame, void* result) {
    Dl_info caller{};
    // NOLINTNEXTLINE(performance-no-int-to-ptr): The unwinder reports addresses as integers.
    dladdr(reinterpret_cast<void*>(_Unwind_GetIP(frame)), &caller);
    const std::string_view name = caller.dli_sname != nullptr ? caller.dli_sname : "";
    if (name != "dlopen" && name != "dlmopen") return _URC_NO_REASON;
    *static_cast<bool*>(result) = true;
    return _URC_END_OF_STACK;
  };
  _Unwind_Backtrace(visit, &is_inside);
  return is_inside;
}

}  // namespace lockstep::kv::internal
