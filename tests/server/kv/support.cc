#include "tests/server/kv/support.h"

#include <thread>

#include "absl/strings/str_cat.h"

namespace lockstep::kv {

std::string ValueOf(Client& client, const std::string& key) {
  const GetResponse response = Must(client.Get(key));
  return response.record.has_value() ? response.record->value : "(none)";
}

std::vector<std::string> TakeEvents(Watcher& watcher, size_t count) {
  std::vector<std::string> events;
  while (events.size() < count) {
    const WatchResponse response = Must(watcher.Next(kTimeout));
    for (const Event& event : response.events) {
      events.push_back(event.is_delete ? "-" + event.record.key : event.record.key + "=" + event.record.value);
    }
  }
  return events;
}

std::vector<std::string> FreeUrls(size_t count) {
  std::vector<std::string> urls = tests::NewAddresses(count);
  for (std::string& url : urls) url.insert(0, "http://");
  return urls;
}

ServerOptions QuietOptions() {
  return {.data_dir = NewDirectory() + "/data", .default_timeout = kTimeout, .log = [](std::string_view) {}};
}

std::vector<ServerOptions> ClusterOptions(size_t members) {
  std::map<std::string, std::string> peers;
  for (const std::string& url : FreeUrls(members)) peers[absl::StrCat("m", peers.size())] = url;
  std::vector<ServerOptions> cluster;
  for (const auto& [name, url] : peers) {
    ServerOptions& options = cluster.emplace_back(QuietOptions());
    options.name = name;
    options.peer_url = url;
    options.initial_cluster = peers;
    // The long timeout prevents elections on a loaded machine.
    options.election_timeout = std::chrono::milliseconds(1000);
  }
  return cluster;
}

std::vector<std::unique_ptr<Server>> StartAll(const std::vector<ServerOptions>& cluster) {
  std::vector<std::unique_ptr<Server>> servers;
  servers.reserve(cluster.size());
  for (const ServerOptions& options : cluster) servers.push_back(Must(Server::Start(options)));
  for (const auto& server : servers) {
    if (const absl::Status ready = server->WaitUntilReady(); !ready.ok()) throw std::runtime_error(ready.ToString());
  }
  return servers;
}

bool Eventually(const std::function<bool()>& attempt) {
  for (auto left = std::chrono::milliseconds(kTimeout); left.count() > 0; left -= std::chrono::milliseconds(50)) {
    if (attempt()) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  return false;
}

std::string Shell(const std::string& command) {
  tests::Process shell({"/bin/sh", "-c", "export ETCDCTL_API=3; exec 2>&1; " + command});
  std::string output;
  while (const auto line = shell.ReadLine(60)) output += *line + "\n";
  return output;
}

TlsFiles NewCertificates() {
  const std::string directory = NewDirectory();
  const std::string request = " && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 ";
  Shell(
      absl::StrCat("cd ", directory, request, "-subj /CN=authority -keyout ca.key -out ca.pem", request,
                   "-subj /CN=root -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1,IP:", tests::OwnHost(),
                   " -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth "
                   "-keyout key.pem -out cert.pem"));
  return {directory + "/cert.pem", directory + "/key.pem", directory + "/ca.pem"};
}

}  // namespace lockstep::kv
