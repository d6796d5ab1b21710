// Compares the in-process client with a gRPC client of the same server, and measures memory during many overwrites.
//
//   ./run bench embed [DIRECTORY]     The data goes into a new directory below DIRECTORY, by default /tmp.
//
// The exit status is 1 if a target is missed.
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "lockstep/kv_server.h"

namespace lockstep::kv {
namespace {

constexpr int kKeys = 1000;
constexpr size_t kValueBytes = 100;
constexpr int kOpenCalls = 1000;
constexpr int kRounds = 5;
constexpr double kSecondsPerRound = 0.5;
constexpr int kOverwrites = 2'000'000;

double Seconds(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

double ResidentMegabytes() {
  double pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;
  return pages * static_cast<double>(sysconf(_SC_PAGESIZE)) / 1e6;
}

// Starts `count` calls, and then waits for all of them. A call that fails ends the program.
template <typename Start>
void RunBatch(int count, const Start& start) {
  std::vector<decltype(start(0))> calls;
  calls.reserve(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) calls.push_back(start(i));
  for (auto call = calls.rbegin(); call != calls.rend(); ++call) call->Get().value();
}

struct Rate {
  double per_second = 0;
  double cpu_micros = 0;  // The CPU time covers all threads of the client and the server.
};

template <typename Start>
Rate Measure(int open_calls, const Start& start) {
  const double begin = Seconds(CLOCK_MONOTONIC);
  const double cpu_begin = Seconds(CLOCK_PROCESS_CPUTIME_ID);
  double calls = 0;
  for (; Seconds(CLOCK_MONOTONIC) - begin < kSecondsPerRound; calls += open_calls) RunBatch(open_calls, start);
  return {calls / (Seconds(CLOCK_MONOTONIC) - begin), (Seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu_begin) * 1e6 / calls};
}

double Median(const std::vector<Rate>& rates, double Rate::*field) {
  std::vector<double> values;
  values.reserve(rates.size());
  for (const Rate& rate : rates) values.push_back(rate.*field);
  std::ranges::sort(values);
  return values[values.size() / 2];
}

// Returns the ratio of the two clients' rates. They alternate, so that other load on the machine affects both alike.
template <typename Call>
double CompareClients(const char* name, int open_calls, Client& local, Client& remote, const Call& call) {
  std::vector<Rate> locals;
  std::vector<Rate> remotes;
  for (int round = 0; round < kRounds; ++round) {
    locals.push_back(Measure(open_calls, [&](int i) { return call(local, i); }));
    remotes.push_back(Measure(open_calls, [&](int i) { return call(remote, i); }));
  }
  const Rate near{Median(locals, &Rate::per_second), Median(locals, &Rate::cpu_micros)};
  const Rate far{Median(remotes, &Rate::per_second), Median(remotes, &Rate::cpu_micros)};
  std::printf("%-5s %6d %12.0f %10.0f %6.1f %14.2f %10.2f %6.1f\n", name, open_calls, near.per_second, far.per_second,
              near.per_second / far.per_second, near.cpu_micros, far.cpu_micros, far.cpu_micros / near.cpu_micros);
  return near.per_second / far.per_second;
}

bool Report(const char* target, bool is_met) {
  std::printf("%s: %s\n", is_met ? "met" : "MISSED", target);
  return is_met;
}

bool MeasureMemory(const std::string& directory) {
  const auto server = Server::Start({.data_dir = directory}).value();
  const std::string value(kValueBytes, 'v');
  constexpr int kParts = 8;
  double peaks[kParts] = {};
  std::printf("overwrites of one key, peak resident MB in each %d:", kOverwrites / kParts);
  for (double& peak : peaks) {
    for (int done = 0; done < kOverwrites / kParts; done += kOpenCalls) {
      RunBatch(kOpenCalls, [&](int) { return server->client().PutAsync("key", value); });
      peak = std::max(peak, ResidentMegabytes());
    }
    std::printf(" %.0f", peak);
  }
  std::printf("\n");
  return Report("memory grows by less than 15 % during the second million overwrites",
                peaks[kParts - 1] < 1.15 * peaks[kParts / 2 - 1]);
}

bool MeasureRates(const std::string& directory) {
  const auto server = Server::Start({.data_dir = directory, .client_url = "http://127.0.0.1:0"}).value();
  const auto remote = Client::Connect({.endpoints = {server->client_url()}}).value();
  const std::string value(kValueBytes, 'v');
  const auto put = [&](Client& client, int i) { return client.PutAsync("key/" + std::to_string(i % kKeys), value); };
  const auto get = [&](Client& client, int i) { return client.GetAsync("key/" + std::to_string(i % kKeys)); };
  RunBatch(kKeys, [&](int i) { return put(server->client(), i); });
  std::printf("call    open in-process/s     gRPC/s  ratio  in-process us    gRPC us  ratio (CPU time per call)\n");
  const double puts = CompareClients("put", kOpenCalls, server->client(), *remote, put);
  const double gets = CompareClients("get", kOpenCalls, server->client(), *remote, get);
  CompareClients("put", 1, server->client(), *remote, put);
  CompareClients("get", 1, server->client(), *remote, get);
  const bool puts_are_fast = Report("concurrent in-process puts are at least twice as fast", puts >= 2);
  return Report("concurrent in-process reads are at least five times as fast", gets >= 5) && puts_are_fast;
}

}  // namespace
}  // namespace lockstep::kv

int main(int argc, char** argv) {
  std::string directory = std::string(argc > 1 ? argv[1] : "/tmp") + "/lockstep-bench.XXXXXX";
  if (argc > 2 || mkdtemp(directory.data()) == nullptr) {
    std::fputs("usage: ./run bench embed [DIRECTORY], where the directory must exist\n", stderr);
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IONBF, 0);
  const bool is_flat = lockstep::kv::MeasureMemory(directory + "/memory");
  const bool is_fast = lockstep::kv::MeasureRates(directory + "/rates");
  std::filesystem::remove_all(directory);
  return is_flat && is_fast ? 0 : 1;
}
