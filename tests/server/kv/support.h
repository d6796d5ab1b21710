// The tests of the typed key-value API share these helpers.
#ifndef LOCKSTEP_TESTS_SERVER_KV_SUPPORT_H_
#define LOCKSTEP_TESTS_SERVER_KV_SUPPORT_H_

#include <chrono>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "lockstep/kv_server.h"
#include "tests/support/daemon.h"

namespace lockstep::kv {

using tests::DaemonCluster;
using tests::kEtcdPath;
using tests::LockstepdPath;
using tests::NewDirectory;

// Calls that are expected to succeed use this long timeout, because the machine may be loaded.
inline constexpr std::chrono::seconds kTimeout(60);

// Returns the value of a successful result. Otherwise it throws the status, which GoogleTest reports as a failure.
template <typename T>
T Must(absl::StatusOr<T>&& result) {
  if (!result.ok()) throw std::runtime_error(result.status().ToString());
  return *std::move(result);
}

// Returns the value of `key`, or "(none)".
std::string ValueOf(Client& client, const std::string& key);
// Reads `count` events from `watcher`. Returns each as "key=value" for a put, or as "-key" for a deletion.
std::vector<std::string> TakeEvents(Watcher& watcher, size_t count);

// Returns `count` URLs with unused ports on this process's own loopback address.
std::vector<std::string> FreeUrls(size_t count);
// Returns server options with a new data directory, long timeouts and logging turned off.
ServerOptions QuietOptions();
// Returns options like those of QuietOptions for each member of a new cluster.
std::vector<ServerOptions> ClusterOptions(size_t members);
// Starts the members, and waits until they are ready.
std::vector<std::unique_ptr<Server>> StartAll(const std::vector<ServerOptions>& cluster);

// Repeats `attempt` until it returns true, for at most kTimeout.
bool Eventually(const std::function<bool()>& attempt);

// Runs a shell command, and returns what it prints to standard output and standard error.
std::string Shell(const std::string& command);
// Creates a CA, and a certificate with the common name "root" that both client and server can use. It is valid for
// 127.0.0.1 and for the host of FreeUrls.
TlsFiles NewCertificates();

}  // namespace lockstep::kv

#endif  // LOCKSTEP_TESTS_SERVER_KV_SUPPORT_H_
