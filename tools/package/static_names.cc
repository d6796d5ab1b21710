// Only the static programs link this file. It limits glibc's name lookups to the sources that glibc has built in.
//
// glibc would otherwise load the modules that the host's nsswitch.conf lists. They bring the host's C library into the
// process, which crashes if that is another version than the one that was linked.
#include <nss.h>

#include <cstdio>
#include <cstdlib>

namespace {

[[gnu::constructor(101)]] void UseBuiltInSources() {
  if (__nss_configure_lookup("hosts", "files dns") != 0 || __nss_configure_lookup("services", "files") != 0 ||
      __nss_configure_lookup("passwd", "files") != 0 || __nss_configure_lookup("group", "files") != 0) {
    std::perror("cannot configure name lookups");
    std::_Exit(1);
  }
}

}  // namespace
