#include "server/lockstepd/flags.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "server/lockstepd/flag_settings.h"
#include "server/lockstepd/log_file.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {
namespace {

std::optional<std::string> Nothing(const std::string&) { return std::nullopt; }

std::string Refusal(const std::vector<std::string>& arguments) {
  const auto flags = ReadFlags(arguments, Nothing);
  if (!flags.ok()) return std::string(flags.status().message());
  const auto settings = MakeSettings(*flags);
  return std::string((settings.ok() ? CheckInitialCluster(*settings) : settings.status()).message());
}

std::string ReadText(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

// All that etcd 3.6.14 understands.
constexpr const char* kFlagsOfEtcd =
    "advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention auto-tls "
    "backend-batch-interval backend-batch-limit backend-bbolt-freelist-type bcrypt-cost "
    "bootstrap-defrag-threshold-megabytes cert-file cipher-suites client-cert-allowed-hostname client-cert-auth "
    "client-cert-file client-crl-file client-key-file compact-hash-check-time compaction-batch-limit "
    "compaction-sleep-interval config-file corrupt-check-time cors data-dir discovery discovery-cacert "
    "discovery-cert discovery-dial-timeout discovery-endpoints discovery-fallback "
    "discovery-insecure-skip-tls-verify discovery-insecure-transport discovery-keepalive-time "
    "discovery-keepalive-timeout discovery-key discovery-password discovery-proxy discovery-request-timeout "
    "discovery-srv discovery-srv-name discovery-token discovery-user distributed-tracing-address "
    "distributed-tracing-instance-id distributed-tracing-sampling-rate distributed-tracing-service-name "
    "downgrade-check-time election-timeout enable-distributed-tracing enable-grpc-gateway enable-log-rotation "
    "enable-pprof experimental-bootstrap-defrag-threshold-megabytes experimental-compact-hash-check-enabled "
    "experimental-compact-hash-check-time experimental-compaction-batch-limit "
    "experimental-compaction-sleep-interval experimental-corrupt-check-time "
    "experimental-distributed-tracing-address experimental-distributed-tracing-instance-id "
    "experimental-distributed-tracing-sampling-rate experimental-distributed-tracing-service-name "
    "experimental-downgrade-check-time experimental-enable-distributed-tracing "
    "experimental-enable-lease-checkpoint experimental-enable-lease-checkpoint-persist "
    "experimental-initial-corrupt-check experimental-memory-mlock experimental-peer-skip-client-san-verification "
    "experimental-snapshot-catchup-entries experimental-stop-grpc-service-on-defrag "
    "experimental-txn-mode-write-with-shared-buffer experimental-warning-apply-duration "
    "experimental-warning-unary-request-duration experimental-watch-progress-notify-interval feature-gates "
    "force-new-cluster grpc-keepalive-interval grpc-keepalive-min-time grpc-keepalive-timeout heartbeat-interval "
    "host-whitelist initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token "
    "initial-election-tick-advance key-file listen-client-http-urls listen-client-urls listen-metrics-urls "
    "listen-peer-urls log-format log-level log-outputs log-rotation-config-json logger max-concurrent-streams "
    "max-learners max-request-bytes max-snapshots max-txn-ops max-wals memory-mlock metrics name peer-auto-tls "
    "peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file peer-client-cert-auth peer-client-cert-file "
    "peer-client-key-file peer-crl-file peer-key-file peer-skip-client-san-verification peer-trusted-ca-file "
    "pre-vote quota-backend-bytes raft-read-timeout raft-write-timeout self-signed-cert-validity "
    "snapshot-catchup-entries snapshot-count socket-reuse-address socket-reuse-port strict-reconfig-check "
    "tls-max-version tls-min-version trusted-ca-file unsafe-no-fsync v2-deprecation version wal-dir "
    "warning-apply-duration warning-unary-request-duration watch-progress-notify-interval";

TEST(FlagsTest, AreSaidAsGoProgramsUnderstandThem) {
  const auto flags = ReadFlags({"--name", "a", "-data-dir=/b", "--client-cert-auth", "--auto-tls=false", "--enable-v2",
                                "--log-level", "warn", "--heartbeat-interval=7", "--logger", "zap"},
                               Nothing);
  ASSERT_TRUE(flags.ok()) << flags.status();
  EXPECT_EQ(flags->Text("name"), "a");
  EXPECT_EQ(flags->Text("data-dir"), "/b");
  EXPECT_TRUE(flags->Switch("client-cert-auth"));
  EXPECT_FALSE(flags->Switch("auto-tls"));
  EXPECT_EQ(flags->Text("log-level"), "warn");
  EXPECT_EQ(flags->Number("heartbeat-interval"), 7u);
  EXPECT_EQ(flags->Number("max-txn-ops"), 128u);
}

TEST(FlagsTest, EachIsExplainedAndItsFallbackIsOfItsKind) {
  std::set<std::string_view> names;
  for (const Flag& flag : AllFlags()) {
    EXPECT_TRUE(names.insert(flag.name).second) << flag.name;
    EXPECT_FALSE(flag.help.empty()) << flag.name;
    EXPECT_NE(FlagsHelp().find("--" + std::string(flag.name)), std::string::npos);
    EXPECT_TRUE(FlagValues().Say(flag.name, flag.fallback).ok()) << flag.name;
  }
}

TEST(FlagsTest, EachOfEtcdsIsKnownAndThePageExplainsIt) {
  for (const absl::string_view name : absl::StrSplit(kFlagsOfEtcd, ' ')) {
    const std::string variable = absl::StrReplaceAll(absl::AsciiStrToUpper(name), {{"-", "_"}});
    EXPECT_FALSE(IsUnknownVariable("ETCD_" + variable)) << name;
  }
  EXPECT_TRUE(IsUnknownVariable("ETCD_NMAE"));
  EXPECT_FALSE(IsUnknownVariable("ETCDCTL_API"));

  const std::string page = ReadText("docs/flags.md");
  const auto expect_section = [&page](const std::string& title, const auto& belongs) {
    std::string rows;
    for (const Flag& flag : AllFlags()) {
      if (!belongs(flag.kind)) continue;
      const std::string fallback = flag.fallback.empty() ? "" : " = `" + std::string(flag.fallback) + "`";
      rows += "| `" + std::string(flag.name) + "`" + fallback + " | " + std::string(flag.help) + " |\n";
    }
    EXPECT_NE(page.find("## " + title + "\n\n| flag | description |\n|---|---|\n" + rows + "\n"), std::string::npos)
        << "the page lacks these rows, in this order, below '" << title << "':\n"
        << rows;
  };
  expect_section("Supported flags",
                 [](FlagKind kind) { return kind != FlagKind::kIgnored && kind != FlagKind::kRefused; });
  expect_section("Ignored flags", [](FlagKind kind) { return kind == FlagKind::kIgnored; });
  expect_section("Rejected flags", [](FlagKind kind) { return kind == FlagKind::kRefused; });
}

TEST(FlagsTest, KubeadmsCommandLineWillDo) {
  const std::vector<std::string> flags = {"--advertise-client-urls=https://10.0.0.1:2379",
                                          "--cert-file=/etc/kubernetes/pki/etcd/server.crt",
                                          "--client-cert-auth=true",
                                          "--data-dir=/var/lib/etcd",
                                          "--feature-gates=InitialCorruptCheck=true",
                                          "--initial-advertise-peer-urls=https://10.0.0.1:2380",
                                          "--initial-cluster=node1=https://10.0.0.1:2380",
                                          "--key-file=/etc/kubernetes/pki/etcd/server.key",
                                          "--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379",
                                          "--listen-metrics-urls=http://127.0.0.1:2381",
                                          "--listen-peer-urls=https://10.0.0.1:2380",
                                          "--name=node1",
                                          "--peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt",
                                          "--peer-client-cert-auth=true",
                                          "--peer-key-file=/etc/kubernetes/pki/etcd/peer.key",
                                          "--peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt",
                                          "--snapshot-count=10000",
                                          "--trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt",
                                          "--watch-progress-notify-interval=5s"};
  EXPECT_EQ(Refusal(flags), "");
}

TEST(FlagsTest, OlderNamesAndGatesAreUnderstood) {
  const auto flags = ReadFlags({"--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"},
                               [](const std::string& name) -> std::optional<std::string> {
                                 if (name == "ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION") return "true";
                                 return std::nullopt;
                               });
  ASSERT_TRUE(flags.ok()) << flags.status();
  EXPECT_EQ(flags->DurationMicros("watch-progress-notify-interval"), 5'000'000);
  EXPECT_TRUE(flags->Switch("peer-skip-client-san-verification"));
  const auto older = ReadFlags({"--experimental-initial-corrupt-check=true",
                                "--experimental-watch-progress-notify-interval=5s", "--discovery-fallback", "exit"},
                               Nothing);
  ASSERT_TRUE(older.ok()) << older.status();
  EXPECT_EQ(older->DurationMicros("watch-progress-notify-interval"), 5'000'000);
  EXPECT_EQ(Refusal({"--discovery-srv=example.com"}),
            "--discovery-srv=example.com: Discovery is not supported. List the members in --initial-cluster.");
  EXPECT_EQ(Refusal({"--discovery-srv="}), "");
}

TEST(FlagsTest, EtcdsFlagsControlTheCorruptionCheck) {
  const auto check = [](const std::vector<std::string>& arguments) {
    const Settings settings = MakeSettings(ReadFlags(arguments, Nothing).value()).value();
    return std::pair(settings.checks_state_at_start,
                     static_cast<int>(settings.state_check_interval_micros / 1'000'000));
  };
  EXPECT_EQ(check({}), std::pair(true, 60));
  EXPECT_EQ(check({"--experimental-corrupt-check-time=5m"}), std::pair(true, 300));
  EXPECT_EQ(check({"--corrupt-check-time=0s", "--experimental-initial-corrupt-check=false"}), std::pair(false, 0));
  EXPECT_EQ(check({"--corrupt-check-time=0s", "--feature-gates=InitialCorruptCheck=false,CompactHashCheck=true"}),
            std::pair(false, 60));
  EXPECT_EQ(check({"--experimental-compact-hash-check-enabled", "--experimental-compact-hash-check-time=2s"}),
            std::pair(true, 2));
}

TEST(FlagsTest, WhatIsWrongIsSaidClearly) {
  EXPECT_EQ(Refusal({"--nmae=a"}), "there is no flag --nmae; lockstepd --help lists those there are");
  EXPECT_EQ(Refusal({"--name"}), "--name wants a value");
  EXPECT_EQ(Refusal({"name"}), "'name' is no flag");
  EXPECT_EQ(Refusal({"--heartbeat-interval=fast"}), "--heartbeat-interval=fast: a number is wanted, not below 0");
  EXPECT_EQ(Refusal({"--client-cert-auth=maybe"}), "--client-cert-auth=maybe: true or false is wanted");
  EXPECT_EQ(Refusal({"--grpc-keepalive-timeout=20"}),
            "--grpc-keepalive-timeout=20: a duration is wanted, such as 10m or 500ms");
  EXPECT_EQ(Refusal({"--listen-client-urls=localhost:1"}),
            "--listen-client-urls: 'localhost:1' is no http://, https://, unix:// or unixs:// URL");
  EXPECT_EQ(Refusal({"--listen-client-urls=https://localhost:1"}),
            "--listen-client-urls: https://localhost:1 requires a certificate and a key");
  EXPECT_EQ(Refusal({"--record-answers", "--recording-bytes=0"}),
            "--record-answers: requires a recording, but --recording-bytes is 0");
  EXPECT_EQ(Refusal({"--record-answers-salt=a"}), "--record-answers-salt: requires --record-answers");
  EXPECT_EQ(Refusal({"--cert-file=a"}), "--cert-file: this flag and --key-file must be set together");
  EXPECT_EQ(Refusal({"--client-cert-auth"}), "--client-cert-auth: verifying certificates requires --trusted-ca-file");
  EXPECT_EQ(Refusal({"--initial-cluster=a=http://localhost:2380"}),
            "--initial-cluster: no member is called 'default', as --name says");
  EXPECT_EQ(Refusal({"--initial-cluster=default=http://localhost:1"}),
            "--initial-cluster: 'default' has the URLs http://localhost:1, but --initial-advertise-peer-urls says "
            "http://localhost:2380");
  EXPECT_EQ(Refusal({"--listen-client-urls="}), "--listen-client-urls: at least one URL is required");
  EXPECT_EQ(Refusal({"--listen-peer-urls=http://localhost:1,https://localhost:2", "--peer-auto-tls"}),
            "--listen-peer-urls: either all URLs or none must use https://");
  EXPECT_EQ(Refusal({"--quota-backend-bytes=much"}), "--quota-backend-bytes: must be a number");
  EXPECT_EQ(Refusal({"--quota-backend-bytes=-1"}), "");
  EXPECT_EQ(Refusal({"--tls-min-version=TLS1.1"}), "--tls-min-version: must be 'TLS1.2' or 'TLS1.3'");
  EXPECT_EQ(Refusal({"--enable-log-rotation"}), "--enable-log-rotation: requires exactly one file in --log-outputs");
  EXPECT_EQ(Refusal({"--initial-cluster-state=old"}), "--initial-cluster-state: must be 'new' or 'existing'");
  EXPECT_EQ(Refusal({"--election-timeout=100"}),
            "--election-timeout: must be at least five times --heartbeat-interval");
  EXPECT_EQ(Refusal({"--max-request-bytes=134217728"}),
            "--max-request-bytes: must be at most 134217664, the size limit of a peer message");
  EXPECT_EQ(Refusal({"--auto-compaction-mode=revision", "--auto-compaction-retention=1h"}),
            "--auto-compaction-retention: must be a number of revisions");
  EXPECT_EQ(Refusal({}), "");
}

TEST(FlagsTest, AnOriginMayEndWithASlashButHasNoPath) {
  const Settings settings = MakeSettings(ReadFlags({"--cors=https://a.example/,http://b:81"}, Nothing).value()).value();
  EXPECT_EQ(settings.origins, (std::vector<std::string>{"https://a.example", "http://b:81"}));
  EXPECT_EQ(Refusal({"--cors=https://a.example/ui"}),
            "--cors: 'https://a.example/ui' has a path, but a browser names only the site: remove the path");
}

TEST(FlagsTest, EitherTimeoutMayBeGivenAlone) {
  const auto millis = [](const std::vector<std::string>& arguments) {
    const Settings settings = MakeSettings(ReadFlags(arguments, Nothing).value()).value();
    return std::pair<int, int>(settings.heartbeat_micros / 1000, settings.election_timeout_micros / 1000);
  };
  EXPECT_EQ(millis({}), std::pair(100, 1000));
  EXPECT_EQ(millis({"--election-timeout=250"}), std::pair(50, 250));
  EXPECT_EQ(millis({"--election-timeout=400"}), std::pair(80, 400));
  EXPECT_EQ(millis({"--election-timeout=5000"}), std::pair(100, 5000));
  EXPECT_EQ(millis({"--heartbeat-interval=20"}), std::pair(20, 1000));
  EXPECT_NE(Refusal({"--heartbeat-interval=100", "--election-timeout=250"}), "");
}

TEST(FlagsTest, TheEnvironmentCountsWhereTheCommandLineSaysNothing) {
  const std::map<std::string, std::string> variables = {
      {"ETCD_NAME", "from the environment"}, {"ETCD_DATA_DIR", "/e"}, {"ETCDCTL_API", "3"}};
  const auto environment = [&](const std::string& name) -> std::optional<std::string> {
    const auto at = variables.find(name);
    return at == variables.end() ? std::nullopt : std::optional(at->second);
  };
  const auto flags = ReadFlags({"--data-dir=/c"}, environment);
  ASSERT_TRUE(flags.ok());
  EXPECT_EQ(flags->Text("name"), "from the environment");
  EXPECT_EQ(flags->Text("data-dir"), "/c");
  // As systemd's units and containers leave them.
  const auto empty = ReadFlags({}, [](const std::string&) { return std::string(); });
  ASSERT_TRUE(empty.ok()) << empty.status();
  EXPECT_EQ(empty->Text("listen-client-urls"), "http://localhost:2379");
  const auto bad = ReadFlags({}, [](const std::string& name) {
    return name == "ETCD_MAX_TXN_OPS" ? std::optional<std::string>("many") : std::nullopt;
  });
  EXPECT_EQ(bad.status().message(), "ETCD_MAX_TXN_OPS: --max-txn-ops=many: a number is wanted, not below 0");
}

TEST(FlagsTest, AFileSaysThemInYaml) {
  const std::string path = testing::TempDir() + "/lockstepd.yml";
  std::ofstream(path) << "name: in-file\nheartbeat-interval: 20\nlog-outputs: [stderr]\n"
                         "client-transport-security:\n  cert-file: c.pem\n  key-file: c.key\n  auto-tls: false\n"
                         "peer-transport-security:\n  client-cert-auth: true\n  trusted-ca-file: p.ca\n";
  const auto flags = ReadFlags({"--name=ignored", "--config-file", path}, Nothing);
  ASSERT_TRUE(flags.ok()) << flags.status();
  EXPECT_EQ(flags->Text("name"), "in-file");
  EXPECT_EQ(flags->Number("heartbeat-interval"), 20u);
  EXPECT_EQ(flags->Text("cert-file"), "c.pem");
  EXPECT_TRUE(flags->Switch("peer-client-cert-auth"));
  EXPECT_FALSE(flags->Switch("client-cert-auth"));
  EXPECT_EQ(flags->Text("peer-trusted-ca-file"), "p.ca");

  FlagValues values;
  EXPECT_TRUE(ReadFlagsFromYaml("nmae: a\nother-security: {a: b}", values).ok());
  EXPECT_EQ(values.remarks(), (std::vector<std::string>{"the key 'nmae' means nothing to lockstepd",
                                                        "the key 'other-security' means nothing to lockstepd"}));
  // What etcd's own sample has: empty values, lists, and what is gone since.
  FlagValues sample;
  ASSERT_TRUE(ReadFlagsFromYaml("data-dir:\nproxy: 'off'\ndiscovery-fallback: 'proxy'\ndiscovery:\n"
                                "client-transport-security:\n  client-cert-auth: no\n  allowed-hostname: c\n"
                                "peer-transport-security:\n  allowed-cn: [a, b]\n  auto-tls: yes\n"
                                "grpc-keepalive-timeout: 3000000000\ntls-max-version: 'TLS1.3'\n",
                                sample)
                  .ok());
  EXPECT_EQ(sample.remarks().size(), 1u) << "proxy";
  EXPECT_EQ(sample.List("peer-cert-allowed-cn"), (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(sample.Text("client-cert-allowed-hostname"), "c");
  EXPECT_TRUE(sample.Switch("peer-auto-tls"));
  EXPECT_EQ(sample.DurationMicros("grpc-keepalive-timeout"), 3'000'000);
  EXPECT_FALSE(ReadFlagsFromYaml("discovery-config: {discovery-token: x}", values).ok());
  EXPECT_FALSE(ReadFlagsFromYaml("- a\n- b", values).ok());
  EXPECT_FALSE(ReadFlagsFromYaml("a: [b", values).ok());
  EXPECT_TRUE(ReadFlagsFromYaml("", values).ok());
  EXPECT_EQ(ReadFlags({"--config-file=/no/such"}, Nothing).status().code(), absl::StatusCode::kNotFound);
}

TEST(FlagsTest, AFileMayHaveAnyLineEndsAndEncoding) {
  for (const std::string end : {"\n", "\r\n", "\r", "\r\r\n"}) {
    const std::string text = "# A comment." + end + "name: a" + end + "data-dir: /d" + end + "---" + end;
    std::string little = "\xff\xfe", big, wide;
    for (const char c : text) {
      little += {c, '\0'};
      big += {'\0', c};
      wide += {c, '\0', '\0', '\0'};
    }
    for (const std::string& saved : {text, "\ufeff" + text, "---" + end + "---" + end + text, little, big, wide}) {
      FlagValues values;
      ASSERT_EQ(ReadFlagsFromYaml(saved, values), absl::OkStatus()) << testing::PrintToString(saved);
      EXPECT_EQ(values.Text("name") + values.Text("data-dir"), "a/d") << testing::PrintToString(saved);
    }
  }
}

TEST(FlagsTest, AFileInUtf16MustHaveWholeSurrogatePairs) {
  const auto little_endian = [](std::u16string_view units) {
    std::string bytes;
    for (const char16_t unit : units) bytes += {static_cast<char>(unit), static_cast<char>(unit >> 8)};
    return bytes;
  };
  FlagValues values;
  ASSERT_EQ(ReadFlagsFromYaml(little_endian(u"name: \U0001F600\n"), values), absl::OkStatus());
  EXPECT_EQ(values.Text("name"), "\U0001F600");
  const absl::Status status = ReadFlagsFromYaml(little_endian(u"name: a\ndata-dir: \xd83d\n"), values);
  EXPECT_NE(status.message().find("line 2 is not valid UTF-16"), std::string::npos) << status;
}

TEST(FlagsTest, AFileThatIsNotUnderstoodIsRefused) {
  const std::string path = testing::TempDir() + "/unintelligible.yml";
  for (const std::string& text : std::vector<std::string>{
           std::string(64, '\0'), ",", "name: a\n---\ndata-dir: /d", "lockstepd:\n  data-dir: /d",
           "name: a\ndata_dir: /d", "name: a\n--data-dir: /d", "name: a\nETCD_DATA_DIR: /d", "data-dir: \u201c/d\u201d",
           "data-dir: {a: b}", " name: a\ndata-dir: /d", "name: a\nclient-transport-security: [a]",
           "name: a\nclient-transport-security:\n\u00a0\u00a0cert-file: c"}) {
    std::ofstream(path) << text;
    const absl::Status status = ReadFlags({"--config-file", path}, Nothing).status();
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument) << text;
    EXPECT_NE(status.message().find(path), std::string::npos) << status;
  }
  EXPECT_FALSE(ReadFlags({"--data-dir=/d\r"}, Nothing).ok());
}

TEST(FlagsTest, DurationsAreGos) {
  EXPECT_EQ(ParseDuration("1h30m"), 5'400'000'000);
  EXPECT_EQ(ParseDuration("1.5s"), 1'500'000);
  EXPECT_EQ(ParseDuration("500ms"), 500'000);
  EXPECT_EQ(ParseDuration("2us"), 2);
  EXPECT_EQ(ParseDuration("0"), 0);
  for (const char* bad : {"", "5", "-5s", "s", "5x", "1h5"}) EXPECT_EQ(ParseDuration(bad), std::nullopt) << bad;
}

TEST(SettingsTest, TheSameFlagsMeanTheSameClusterOnEveryMember) {
  const auto make = [](const std::string& name, const std::string& cluster, const std::string& token) {
    const std::string url = "http://localhost:" + std::string(1, name.back());
    const auto settings = MakeSettings(*ReadFlags({"--name=" + name, "--initial-advertise-peer-urls=" + url,
                                                   "--initial-cluster=" + cluster, "--initial-cluster-token=" + token},
                                                  Nothing));
    EXPECT_TRUE(settings.ok()) << settings.status();
    return FoundedClusterId(*settings);
  };
  const uint64_t id = make("m1", "m1=http://localhost:1,m2=http://localhost:2", "t");
  EXPECT_EQ(make("m2", " m2=http://localhost:2, m1=http://localhost:1", "t"), id);
  EXPECT_NE(make("m1", "m1=http://localhost:1,m2=http://localhost:2", "u"), id);
  EXPECT_NE(make("m1", "m1=http://localhost:1,m3=http://localhost:2", "t"), id);
}

TEST(SettingsTest, ClientsAreToldToComeWhereThisMemberListens) {
  const auto make = [](const std::vector<std::string>& flags) { return *MakeSettings(*ReadFlags(flags, Nothing)); };
  const Settings one = make({"--listen-client-urls=http://10.0.0.1:1,http://127.0.0.1:1"});
  EXPECT_EQ(one.client_urls, (std::vector<std::string>{"http://10.0.0.1:1", "http://127.0.0.1:1"}));
  EXPECT_TRUE(one.remarks.empty());
  const Settings any = make({"--listen-client-urls=http://0.0.0.0:1"});
  EXPECT_EQ(any.client_urls, std::vector<std::string>{"http://localhost:1"});
  ASSERT_EQ(any.remarks.size(), 1u);
  EXPECT_NE(any.remarks[0].find("--advertise-client-urls"), std::string::npos);
  EXPECT_EQ(make({}).client_urls, std::vector<std::string>{"http://localhost:2379"});
}

TEST(LogFileTest, AFullOneIsKeptForAWhile) {
  const std::string folder = testing::TempDir() + "/log_file";
  std::filesystem::remove_all(folder);
  std::filesystem::create_directories(folder);
  std::ofstream(folder + "/member-of-others.log") << "kept\n";
  const auto rotation = ParseLogRotation(R"({"maxsize": 1, "maxbackups": 2})");
  ASSERT_TRUE(rotation.ok()) << rotation.status();
  const auto output = OpenLogOutputs({folder + "/member.log"}, *rotation);
  ASSERT_TRUE(output.ok()) << output.status();
  const std::string line = std::string(600'000, 'x') + "\n";
  for (int i = 0; i < 6; ++i) {
    (*output)(line);
    usleep(2000);  // Each has a name of its own.
  }
  std::vector<std::string> names;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    names.push_back(entry.path().filename().string());
    EXPECT_LE(entry.file_size(), 1u << 20);
  }
  EXPECT_EQ(names.size(), 4u) << "the current one, two full ones, and somebody else's";
  EXPECT_EQ(ReadText(folder + "/member.log"), line);
  // It goes on where it was.
  ASSERT_TRUE(OpenLogOutputs({folder + "/member.log"}, std::nullopt).ok());
  EXPECT_EQ(ReadText(folder + "/member.log"), line);
  EXPECT_FALSE(OpenLogOutputs({"/no/such/folder/log"}, std::nullopt).ok());
  EXPECT_FALSE(ParseLogRotation(R"({"compress": true})").ok());
  EXPECT_FALSE(ParseLogRotation("{").ok());
}

TEST(SettingsTest, HistoryIsKeptByAgeOrByNumber) {
  const auto make = [](const std::string& mode, const std::string& kept) {
    return *MakeSettings(
        *ReadFlags({"--auto-compaction-mode=" + mode, "--auto-compaction-retention=" + kept}, Nothing));
  };
  EXPECT_EQ(make("periodic", "2").compaction_micros, 7'200'000'000);
  EXPECT_EQ(make("periodic", "10m").compaction_micros, 600'000'000);
  EXPECT_EQ(make("periodic", "0").compaction_micros, 0);
  EXPECT_EQ(make("revision", "1000").compaction_revisions, 1000);
}

TEST(LogLinesTest, AreJson) {
  EXPECT_EQ(LogLine(LogLevel::kWarn, 1'700'000'000'123, "a \"b\"\n", {{"who", "x\\y"}}),
            R"({"level":"warn","ts":"2023-11-14T22:13:20.123Z","msg":"a \"b\"\u000a","who":"x\\y"})");
  EXPECT_TRUE(ParseLogLevel("debug").ok());
  EXPECT_TRUE(ParseLogLevel("fatal").ok());
  EXPECT_FALSE(ParseLogLevel("loud").ok());
}

TEST(SettingsTest, WhoeverIsToBeKnownNeedsAnAuthority) {
  const std::vector<std::string> files = {"--peer-cert-file=a", "--peer-key-file=b"};
  const auto with = [&files](std::vector<std::string> more) {
    more.insert(more.end(), files.begin(), files.end());
    return Refusal(more);
  };
  EXPECT_EQ(with({"--peer-trusted-ca-file=c", "--peer-cert-allowed-cn=member"}), "");
  EXPECT_EQ(with({"--peer-cert-allowed-cn=member"}),
            "--peer-trusted-ca-file: required to verify the names or hosts in certificates");
  EXPECT_NE(Refusal({"--peer-auto-tls", "--peer-trusted-ca-file=c"})
                .find("self-signed certificates cannot be verified by a CA"),
            std::string::npos);
  EXPECT_EQ(Refusal({"--auto-tls", "--trusted-ca-file=c"}), "");
}

TEST(EventLimiterTest, EqualEventsAreToldOnceAMinuteAndCounted) {
  EventLimiter limiter;
  const int64_t minute = EventLimiter::kMicros;
  const auto told = limiter.Admit("refused", "a", 0);
  ASSERT_TRUE(told.has_value());
  EXPECT_EQ(told->left_out, 0u);
  EXPECT_FALSE(limiter.Admit("refused", "a", minute - 1).has_value());
  EXPECT_FALSE(limiter.Admit("refused", "a", minute - 1).has_value());
  EXPECT_TRUE(limiter.Admit("refused", "b", minute - 1).has_value()) << "of somebody else";
  EXPECT_TRUE(limiter.Admit("lost", "a", minute - 1).has_value()) << "something else";
  const auto again = limiter.Admit("refused", "a", minute);
  ASSERT_TRUE(again.has_value());
  EXPECT_EQ(again->left_out, 2u);
}

// A scanner that comes from ever new addresses.
TEST(EventLimiterTest, ManyStrangersFillNoDisk) {
  EventLimiter limiter;
  uint64_t lines = 0;
  uint64_t counted = 0;
  constexpr int kEvents = 100'000;
  constexpr int64_t kMinutes = 10;
  for (int i = 0; i < kEvents; ++i) {
    const auto told = limiter.Admit("refused", std::to_string(i), i * (kMinutes * EventLimiter::kMicros / kEvents));
    if (!told.has_value()) continue;
    ++lines;
    counted += 1 + told->left_out;
  }
  EXPECT_LE(lines, kMinutes * (EventLimiter::kSubjectsMax + 1));
  EXPECT_GE(counted, kEvents * 8 / 10) << "all but those of the last minute";
}

}  // namespace
}  // namespace lockstep::server
