#include "server/lockstepd/gssapi_loader.h"

#include <dlfcn.h>
#include <sys/auxv.h>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {

absl::StatusOr<zookeeper::Gssapi> LoadGssapi() {
  // AT_BASE is the address of the dynamic loader.
  if (getauxval(AT_BASE) == 0) {
    return absl::FailedPreconditionError("the static lockstepd has no Kerberos; use a dynamically linked one");
  }
  void* const library = dlopen("libgssapi_krb5.so.2", RTLD_NOW | RTLD_LOCAL);
  const auto load = [library]<typename Function>(Function*& function, const char* name) {
    function = reinterpret_cast<Function*>(dlsym(library, name));
    return function != nullptr;
  };
  zookeeper::Gssapi gss{};
  if (library != nullptr && load(gss.import_name, "gss_import_name") && load(gss.display_name, "gss_display_name") &&
      load(gss.acquire_cred_from, "gss_acquire_cred_from") && load(gss.accept_sec_context, "gss_accept_sec_context") &&
      load(gss.inquire_context, "gss_inquire_context") && load(gss.wrap, "gss_wrap") &&
      load(gss.unwrap, "gss_unwrap") && load(gss.display_status, "gss_display_status") &&
      load(gss.release_buffer, "gss_release_buffer") && load(gss.release_name, "gss_release_name") &&
      load(gss.release_cred, "gss_release_cred") && load(gss.delete_sec_context, "gss_delete_sec_context")) {
    return gss;
  }
  return absl::FailedPreconditionError(
      absl::StrCat(dlerror(), "; install MIT Kerberos's GSSAPI library (libgssapi-krb5-2 in Debian)"));
}

}  // namespace lockstep::runtime
