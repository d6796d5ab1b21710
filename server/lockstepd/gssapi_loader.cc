#include "server/lockstepd/gssapi_loader.h"

#include <dlfcn.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "runtime/descriptors/standard_streams.h"
#include "runtime/posix/file_calls.h"

namespace lockstep::server {
namespace {

// AT_BASE is the address of the dynamic loader.
bool IsStaticProgram() { return getauxval(AT_BASE) == 0; }

template <typename Function>
bool LoadFunction(void* library, Function*& function, const char* name) {
  function = reinterpret_cast<Function*>(dlsym(library, name));
  return function != nullptr;
}

}  // namespace

absl::StatusOr<zookeeper::Gssapi> LoadGssapi() {
  if (IsStaticProgram()) {
    return absl::FailedPreconditionError("the static lockstepd has no Kerberos; use a dynamically linked one");
  }
  void* const library = dlopen("libgssapi_krb5.so.2", RTLD_NOW | RTLD_LOCAL);
  const auto load = [library](auto& function, const char* name) { return LoadFunction(library, function, name); };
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

std::string DefaultKerberosRealm() {
  void* const library = IsStaticProgram() ? nullptr : dlopen("libkrb5.so.3", RTLD_NOW | RTLD_LOCAL);
  int32_t (*init_context)(void** context) = nullptr;
  int32_t (*get_realm)(void* context, char** realm) = nullptr;
  void (*free_realm)(void* context, char* realm) = nullptr;
  void (*free_context)(void* context) = nullptr;
  void* context = nullptr;
  if (library == nullptr || !LoadFunction(library, init_context, "krb5_init_context") ||
      !LoadFunction(library, get_realm, "krb5_get_default_realm") ||
      !LoadFunction(library, free_realm, "krb5_free_default_realm") ||
      !LoadFunction(library, free_context, "krb5_free_context") || init_context(&context) != 0) {
    return "";
  }
  char* text = nullptr;
  std::string realm = get_realm(context, &text) == 0 ? text : "";
  free_realm(context, text);
  free_context(context);
  return realm;
}

// The library reuses the records that are older than the allowed clock skew, so the rate of logins bounds the file.
absl::StatusOr<std::string> MakeReplayCache() {
  const int fd = runtime::AvoidStandardStreams([] { return memfd_create("kerberos-replay-cache", MFD_CLOEXEC); });
  if (fd < 0) return runtime::ErrnoStatus(errno, "Kerberos's replay cache", "create");
  const std::string path = absl::StrCat("/proc/self/fd/", fd);
  if (access(path.c_str(), W_OK) == 0) return "file2:" + path;
  close(fd);
  return absl::FailedPreconditionError("Kerberos's replay cache needs /proc: mount it");
}

}  // namespace lockstep::server
