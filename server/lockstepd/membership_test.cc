#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <tuple>

#include "runtime/posix/tcp_network.h"
#include "server/lockstepd/flag_settings.h"
#include "server/member/introduction.h"
#include "server/member/join.h"
#include "server/member/member_file.h"
#include "server/member/members_page.h"
#include "server/member/networks.h"
#include "server/member/posix/certificates.h"
#include "server/member/posix/posix_environment.h"
#include "server/member/posix/tcp_networks.h"
#include "server/telemetry/metrics.h"

namespace lockstep::server {
namespace {

struct Process {
  runtime::EventLoop loop;
  LogLines log{LogLevel::kError};
  PosixEnvironment env{loop, log};
};

Settings SettingsOf(const std::string& name, bool joins) {
  const std::string url = "http://localhost:" + std::string(1, name.back());
  const auto flags = ReadFlags({"--name=" + name, "--initial-advertise-peer-urls=" + url,
                                "--initial-cluster=m2=http://localhost:2,m1=http://localhost:1,m3=http://localhost:3",
                                std::string("--initial-cluster-state=") + (joins ? "existing" : "new")},
                               [](const std::string&) { return std::nullopt; });
  return *MakeSettings(*flags);
}

MembersPage PageOfFounders(const Settings& settings) {
  MembersPage page{.cluster_id = FoundedClusterId(settings), .members = Founders(settings)};
  for (ListedMember& member : page.members) member.client_urls = {"http://localhost:9"};
  return page;
}

TEST(SettingsTest, TheDefaultsAreThoseOfTheFlags) {
  const auto limits = [](const Settings& s) {
    return std::tuple(s.auth_token_ttl_seconds, s.bcrypt_cost, s.certificate_years, s.heartbeat_micros,
                      s.election_timeout_micros, s.snapshot_entries, s.recording_bytes, s.quota_bytes, s.cache_bytes,
                      s.request_bytes_max, s.transaction_operations_max, s.calls_max, s.keepalive_interval_micros,
                      s.keepalive_timeout_micros, s.progress_notify_micros, s.checks_state_at_start,
                      s.state_check_interval_micros, s.has_gateway, s.advertised_version);
  };
  EXPECT_EQ(limits(Settings()), limits(*MakeSettings(FlagValues())));
}

TEST(MembershipTest, FoundersAreNumberedByTheirNames) {
  const Settings settings = SettingsOf("m2", false);
  const MemberRecord record = RecordOfFounding(settings);
  EXPECT_EQ(record.self, (NodeId{2, 0}));
  EXPECT_TRUE(record.is_founder);
  EXPECT_EQ(record.addresses.at(NodeId{3, 0}), "localhost:3");
  EXPECT_EQ(FoundingConfiguration(settings).voters.size(), 3u);
  EXPECT_EQ(RecordOfFounding(SettingsOf("m1", false)).cluster_id, record.cluster_id);
}

TEST(MembershipTest, AFounderWhoseFlagsHaveChangedIsStillOneOfItsCluster) {
  const Settings settings = SettingsOf("m2", false);
  MemberRecord record = RecordOfFounding(settings);
  EXPECT_EQ(FoundingConfiguration(settings, record), FoundingConfiguration(settings));
  record.cluster_id = 7;
  record.self = {5, 0};
  EXPECT_EQ(FoundingConfiguration(settings, record).voters, (NodeSet{{1, 0}, {2, 0}, {3, 0}, {5, 0}}));
  record.self = {2, 0};
  const std::vector<ListedMember> founders = Founders(settings, record);
  ASSERT_EQ(founders.size(), 3u) << "as its files have them";
  EXPECT_EQ(founders[1].name, "m2");
  EXPECT_EQ(founders[2].peer_urls, std::vector<std::string>{"http://localhost:3"});
  Settings silent = settings;
  silent.peer_urls = {"http://localhost:2380"};
  EXPECT_EQ(WithRecord(silent, record).peer_urls, silent.peer_urls);
  silent.names_peer_urls = false;
  EXPECT_EQ(WithRecord(silent, record).peer_urls, std::vector<std::string>{"http://localhost:2"});
}

// Until all founders have met, no member depends on a founder's state, so its flags can still be corrected.
TEST(MembershipTest, AnIsolatedFounderBootstrapsAgainWithNewFlags) {
  Process process;
  Settings settings = SettingsOf("m2", false);
  settings.data_dir = testing::TempDir() + "/anew";
  std::filesystem::remove_all(settings.data_dir);
  const auto make = [&](const std::string& identity) {
    ASSERT_TRUE(WriteMemberFile(process.env, settings.data_dir, RecordOfFounding(settings)).ok());
    std::filesystem::create_directories(settings.data_dir + "/member");
    std::ofstream(settings.data_dir + "/member/identity") << identity;
  };
  // These identity files are in the format that a node writes, with valid checksums.
  make("lockstep node, format 2\ndisk 0000000000000001\nvoters 1.0 2.0\ncrc32c cf2574d1\n");
  EXPECT_TRUE((*RememberMember(process.env, settings)).has_value()) << "the same flags";
  settings.token = "other";
  EXPECT_FALSE((*RememberMember(process.env, settings)).has_value());
  EXPECT_FALSE(std::filesystem::exists(settings.data_dir + "/member"));
  make("lockstep node, format 2\ndisk 0000000000000001\nvoters 1.0 2.0\nformed\ncrc32c f4ae94b7\n");
  settings.token = "third";
  EXPECT_TRUE((*RememberMember(process.env, settings)).has_value()) << "it takes part";
  // Flags that list no cluster, or omit this member, do not request a different cluster.
  make("lockstep node, format 2\ndisk 0000000000000001\nvoters 1.0 2.0\ncrc32c cf2574d1\n");
  settings.names_cluster = false;
  settings.token = "other";
  EXPECT_TRUE((*RememberMember(process.env, settings)).has_value()) << "no list";
  settings.names_cluster = true;
  settings.initial_cluster.erase("m2");
  EXPECT_TRUE((*RememberMember(process.env, settings)).has_value()) << "a list without this member";
  settings = SettingsOf("m2", false);
  settings.data_dir = testing::TempDir() + "/anew";
  make("damaged");
  settings.token = "fourth";
  EXPECT_TRUE((*RememberMember(process.env, settings)).has_value()) << "nobody knows whether it did";
}

TEST(MembershipTest, RefusesAnEtcdDataDirectory) {
  Process process;
  runtime::TcpNetwork network(process.loop, nullptr);
  Settings settings = SettingsOf("m1", false);
  settings.initial_cluster = {{"m1", settings.peer_urls}};
  settings.data_dir = testing::TempDir() + "/etcds";
  std::filesystem::remove_all(settings.data_dir);
  EXPECT_TRUE(Introduction::Start(process.env, network, settings, nullptr).ok());
  std::filesystem::create_directories(settings.data_dir + "/member/snap");
  const auto refused = Introduction::Start(process.env, network, settings, nullptr);
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_NE(refused.status().message().find("the files of an etcd member"), std::string::npos);
}

TEST(MembershipTest, OnlyAPageThatHasKnownAMemberShowsItsRemoval) {
  MembersPage page{.members = {{.id = 1}, {.id = 3}}};
  EXPECT_FALSE(ShowsRemoval(page, 3));
  EXPECT_TRUE(ShowsRemoval(page, 2));
  EXPECT_FALSE(ShowsRemoval(page, 4)) << "the page may be older than member 4";
  page.last_number = 4;
  EXPECT_TRUE(ShowsRemoval(*DecodeMembersPage(EncodeMembersPage(page)), 4));
  EXPECT_FALSE(ShowsRemoval(page, 5));
}

TEST(MembershipTest, AFounderThatHasLostItsDiskIsRefused) {
  const Settings settings = SettingsOf("m2", false);
  MembersPage page = PageOfFounders(settings);
  EXPECT_EQ(CheckNotBootstrapped(settings, page).code(), absl::StatusCode::kFailedPrecondition);
  page.members[1].client_urls.clear();
  EXPECT_TRUE(CheckNotBootstrapped(settings, page).ok()) << "it has never started";
  page.members.erase(page.members.begin() + 1);
  EXPECT_FALSE(CheckNotBootstrapped(settings, page).ok()) << "it has been removed";
  page.members.pop_back();
  EXPECT_TRUE(CheckNotBootstrapped(settings, page).ok()) << "its turn to be added has not come";
  page = PageOfFounders(settings);
  page.cluster_id = 1;
  EXPECT_TRUE(CheckNotBootstrapped(settings, page).ok()) << "another cluster";
}

TEST(MembershipTest, AJoiningMemberIsIdentifiedByItsUrls) {
  const Settings settings = SettingsOf("m3", true);
  MembersPage page = PageOfFounders(settings);
  EXPECT_FALSE(RecordOfJoining(settings, page).ok()) << "that one has been started before";
  page.members[2] = {.id = 4, .peer_urls = {"http://localhost:3"}};
  const auto record = RecordOfJoining(settings, page);
  ASSERT_TRUE(record.ok()) << record.status();
  EXPECT_EQ(record->self, (NodeId{4, 0}));
  EXPECT_EQ(record->cluster_id, page.cluster_id);
  EXPECT_FALSE(record->is_founder);
  page.members.pop_back();
  EXPECT_NE(RecordOfJoining(settings, page).status().message().find("etcdctl member add m3"), std::string::npos);
  page.members.push_back({.id = 4});
  EXPECT_NE(RecordOfJoining(settings, page).status().message().find("still replaying"), std::string::npos);
}

// A member that is replaying its log lists an earlier owner of the URL as one that has yet to start.
TEST(MembershipTest, AJoiningMemberTakesNoIdFromAnOutdatedPage) {
  const Settings settings = SettingsOf("m3", true);
  const MembersPage started = PageOfFounders(settings);
  MembersPage outdated = started, removed = started, replaced = started;
  outdated.members[2].client_urls.clear();
  removed.members.pop_back();
  removed.last_number = 3;
  replaced.members[2] = {.id = 4, .peer_urls = {"http://localhost:3"}};
  EXPECT_EQ(RecordOfJoining(settings, std::vector{outdated, replaced}).value().self, (NodeId{4, 0}));
  EXPECT_FALSE(RecordOfJoining(settings, std::vector{outdated, removed}).ok());
  EXPECT_FALSE(RecordOfJoining(settings, std::vector{outdated, started}).ok());
  // A page that predates the addition is no obstacle.
  EXPECT_EQ(RecordOfJoining(settings, std::vector{removed, replaced}).value().self, (NodeId{4, 0}));
}

TEST(MembershipTest, ARecordIsReadAsItWasWritten) {
  Process process;
  const std::string folder = testing::TempDir() + "/member";
  std::filesystem::remove_all(folder);
  const auto none = ReadMemberFile(process.env, folder);
  ASSERT_TRUE(none.ok());
  EXPECT_FALSE(none->has_value());
  MemberRecord record = RecordOfFounding(SettingsOf("m1", false));
  record.awaited = {{3, 0}};
  ASSERT_TRUE(WriteMemberFile(process.env, folder, record).ok());
  EXPECT_EQ(**ReadMemberFile(process.env, folder), record);
  std::ofstream(folder + "/member.json") << R"({"cluster_id": 1, "member": [1, 0], "name": "m1", "founder": true,
      "addresses": [{"member": [1, 0], "address": "a:1"}, {"member": [2, 0], "address": "a:2"}]})";
  EXPECT_EQ(ReadMemberFile(process.env, folder)->value().awaited, (std::set{NodeId{2, 0}}));
  std::ofstream(folder + "/member.json") << "{\"cluster_id\":";
  EXPECT_EQ(ReadMemberFile(process.env, folder).status().code(), absl::StatusCode::kDataLoss);
}

TEST(MembershipTest, NoFlippedBitChangesARecord) {
  Process process;
  const std::string folder = testing::TempDir() + "/flipped";
  MemberRecord record = RecordOfFounding(SettingsOf("m1", false));
  record.has_users = record.has_log = true;
  ASSERT_TRUE(WriteMemberFile(process.env, folder, record).ok());
  const std::string text = process.env.ReadFile(folder + "/member.json").value();
  for (size_t bit = 0; bit < 8 * text.size(); ++bit) {
    std::string flipped = text;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    std::fstream(folder + "/member.json", std::ios::in | std::ios::out) << flipped;
    const auto read = ReadMemberFile(process.env, folder);
    ASSERT_TRUE(read.ok() ? *read == record : absl::IsDataLoss(read.status())) << flipped;
  }
}

TEST(MembershipTest, ThePageIsReadAsItWasWritten) {
  MembersPage page = PageOfFounders(SettingsOf("m1", false));
  page.cluster_id = UINT64_MAX;
  page.members[0].is_learner = true;
  const auto read = DecodeMembersPage(EncodeMembersPage(page));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(*read, page);
  for (const char* bad : {"", "[]", "{\"cluster_id\":\"x\",\"members\":[]}", "{\"cluster_id\":\"1\"}"}) {
    EXPECT_FALSE(DecodeMembersPage(bad).ok()) << bad;
  }
}

TEST(CertificatesTest, AreGeneratedOnceAndLoad) {
  const std::string folder = testing::TempDir() + "/auto";
  std::filesystem::remove_all(folder);
  const auto files = MakeCertificate(folder, "localhost");
  ASSERT_TRUE(files.ok()) << files.status();
  EXPECT_TRUE(runtime::TlsContext::Load(*files, {.verify = runtime::TlsVerify::kNever}).ok());
  EXPECT_EQ(std::filesystem::status(files->key).permissions(), std::filesystem::perms(0600));
  const auto time = std::filesystem::last_write_time(files->certificate);
  ASSERT_TRUE(MakeCertificate(folder, "localhost").ok());
  EXPECT_EQ(std::filesystem::last_write_time(files->certificate), time);
  EXPECT_TRUE(MakeCertificate(folder + "/number", "127.0.0.1").ok());
}

TEST(NetworksTest, PeerHostsAreVerifiedUnlessDisabledOrWithoutCa) {
  const auto settings_of = [](const std::vector<std::string>& more) {
    std::vector<std::string> arguments = {"--listen-peer-urls=https://localhost:1", "--peer-cert-file=a",
                                          "--peer-key-file=b"};
    arguments.insert(arguments.end(), more.begin(), more.end());
    const auto settings = MakeSettings(*ReadFlags(arguments, [](const std::string&) { return std::nullopt; }));
    EXPECT_TRUE(settings.ok()) << settings.status();
    return *settings;
  };
  const Settings strict = settings_of({"--peer-trusted-ca-file=c"});
  const Settings lenient = settings_of({"--peer-trusted-ca-file=c", "--peer-skip-client-san-verification"});
  EXPECT_TRUE(ChecksPeerHosts(strict));
  EXPECT_FALSE(ChecksPeerHosts(lenient));
  for (const Settings& settings : {strict, lenient}) {
    const runtime::TlsPolicy policy = (*MakePeerTls(settings))->policy;
    EXPECT_TRUE(policy.checks_host && policy.refuses_clients);
    EXPECT_EQ(policy.verify, runtime::TlsVerify::kAlways);
  }
  EXPECT_FALSE(ChecksPeerHosts(settings_of({})));
  EXPECT_EQ((*MakePeerTls(settings_of({})))->policy.verify, runtime::TlsVerify::kNever);
}

TEST(NetworksTest, ListensOnEveryAddress) {
  runtime::EventLoop loop;
  ManyAddresses network(std::make_unique<runtime::TcpNetwork>(loop, nullptr), {"127.0.0.1:0"});
  const auto listener = network.Listen("127.0.0.1:0", nullptr);
  ASSERT_TRUE(listener.ok()) << listener.status();
  EXPECT_NE((*listener)->address(), "127.0.0.1:0");
  EXPECT_FALSE(ManyAddresses(std::make_unique<runtime::TcpNetwork>(loop, nullptr), {(*listener)->address()})
                   .Listen("127.0.0.1:0", nullptr)
                   .ok())
      << "one of them is taken";
}

TEST(MetricsTest, AreInPrometheussFormat) {
  runtime::Durations durations;
  for (const int64_t micros : {500, 1000, 3000, 100'000'000}) durations.Add(micros);
  MetricsText metrics;
  metrics.Counter("a_total", "As.", 3);
  metrics.Gauge("b", "Bs.");
  metrics.Value(0.5, {{"x", "1"}, {"y", "2"}});
  metrics.Histogram("c_seconds", "Cs.", durations);
  EXPECT_EQ(metrics.text().substr(0, metrics.text().find("_seconds")),
            "# HELP a_total As.\n# TYPE a_total counter\na_total 3\n# HELP b Bs.\n# TYPE b gauge\nb{x=\"1\",y=\"2\"} "
            "0.5\n# HELP c");
  for (const char* line : {"\nc_seconds_bucket{le=\"0.001\"} 2\n", "\nc_seconds_bucket{le=\"0.004\"} 3\n",
                           "\nc_seconds_bucket{le=\"8.192\"} 3\n", "\nc_seconds_bucket{le=\"+Inf\"} 4\n",
                           "\nc_seconds_sum 100.004\n", "\nc_seconds_count 4\n"}) {
    EXPECT_NE(metrics.text().find(line), std::string::npos) << line << metrics.text();
  }
  metrics.AddProcess();
  EXPECT_NE(metrics.text().find("\nprocess_resident_memory_bytes "), std::string::npos);
}

}  // namespace
}  // namespace lockstep::server
