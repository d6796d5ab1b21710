#include "tests/kv/support.h"

#include <stdlib.h>

#include <filesystem>
#include <stdexcept>

#include "absl/strings/str_cat.h"

namespace lockstep::kv {
namespace {

class Directories {
 public:
  ~Directories() {
    std::error_code ignored;
    for (const std::string& path : paths_) std::filesystem::remove_all(path, ignored);
  }
  std::string Add() {
    std::string path = "/tmp/lockstep-kv.XXXXXX";
    if (mkdtemp(path.data()) == nullptr) throw std::runtime_error("cannot create " + path);
    return paths_.emplace_back(path);
  }

 private:
  std::vector<std::string> paths_;
};

}  // namespace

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

std::string NewDirectory() {
  static Directories directories;
  return directories.Add();
}

std::vector<std::string> FreeUrls(size_t count) {
  std::vector<std::string> urls;
  for (const int port : tests::FreePorts(count)) urls.push_back(absl::StrCat("http://127.0.0.1:", port));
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

std::string Shell(const std::string& command) {
  tests::Process shell({"/bin/sh", "-c", "export ETCDCTL_API=3; exec 2>&1; " + command});
  std::string output;
  while (const auto line = shell.ReadLine(60)) output += *line + "\n";
  return output;
}

TlsOptions NewCertificates() {
  const std::string directory = NewDirectory();
  const std::string request = " && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 ";
  Shell(absl::StrCat("cd ", directory, request, "-subj /CN=authority -keyout ca.key -out ca.pem", request,
                     "-subj /CN=root -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 "
                     "-addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth "
                     "-keyout key.pem -out cert.pem"));
  return {directory + "/cert.pem", directory + "/key.pem", directory + "/ca.pem"};
}

DaemonCluster::DaemonCluster(const std::string& program, size_t members, const TlsOptions& tls) : processes_(members) {
  const std::string directory = NewDirectory();
  const std::vector<std::string> urls = FreeUrls(2 * members);
  std::string peers;
  for (size_t i = 0; i < members; ++i) absl::StrAppend(&peers, i == 0 ? "" : ",", "m", i, "=", urls[i]);
  for (size_t i = 0; i < members; ++i) {
    std::string& client = client_urls_.emplace_back(urls[members + i]);
    if (!tls.cert_file.empty()) client.insert(std::string_view("http").size(), "s");
    commands_.push_back(absl::StrCat(
        "exec ", program, " --name=m", i, " --data-dir=", directory, "/m", i, " --listen-peer-urls=", urls[i],
        " --initial-advertise-peer-urls=", urls[i], " --initial-cluster=", peers, " --listen-client-urls=", client,
        " --advertise-client-urls=", client, " --election-timeout=1000 --heartbeat-interval=100 --bcrypt-cost=4",
        " --cert-file=", tls.cert_file, " --key-file=", tls.key_file, " 2>>", directory, "/m", i, ".log"));
    Start(i);
  }
}

void DaemonCluster::Start(size_t member) {
  processes_[member] = std::make_unique<tests::Process>(std::vector<std::string>{"/bin/sh", "-c", commands_[member]});
}

std::string LockstepdPath() { return tests::BuiltProgram("server/lockstepd/lockstepd"); }

}  // namespace lockstep::kv
