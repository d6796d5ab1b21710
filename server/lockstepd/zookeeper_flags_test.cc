#include "server/lockstepd/zookeeper_flags.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "server/lockstepd/flag_settings.h"
#include "server/lockstepd/flags.h"
#include "server/lockstepd/jaas_file.h"
#include "server/lockstepd/zoo_config.h"
#include "server/zookeeper/principal_rules.h"
#include "server/zookeeper/server.h"

namespace lockstep::server {
namespace {

absl::StatusOr<Settings> SettingsOfArguments(const std::vector<std::string>& arguments) {
  const auto flags = ReadFlags(arguments, [](const std::string&) { return std::optional<std::string>(); });
  if (!flags.ok()) return flags.status();
  auto settings = MakeSettings(*flags);
  if (settings.ok()) RemarkOnUnusedZooKeeperFlags(*flags, *settings);
  return settings;
}

TEST(ZooKeeperFlagsTest, ThePortsAreOffByDefaultAndTheDefaultsAreTheServers) {
  const Settings settings = SettingsOfArguments({}).value();
  EXPECT_FALSE(settings.zookeeper.is_enabled());
  EXPECT_TRUE(settings.remarks.empty());
  const zookeeper::Options& options = settings.zookeeper.options;
  const zookeeper::Options defaults;
  EXPECT_EQ(options.session_timeout_millis_min, defaults.session_timeout_millis_min);
  EXPECT_EQ(options.session_timeout_millis_max, defaults.session_timeout_millis_max);
  EXPECT_EQ(options.request_bytes_max, defaults.request_bytes_max);
  EXPECT_EQ(options.connections_per_address_max, defaults.connections_per_address_max);
  EXPECT_EQ(options.super_digest, "");
}

TEST(ZooKeeperFlagsTest, BothPortsListenOnLoopbackUnlessAnAddressIsGiven) {
  const std::pair<std::string, std::string> hosts[] = {
      {"", "127.0.0.1"}, {"0.0.0.0", "0.0.0.0"}, {"localhost", "localhost"}, {"::1", "[::1]"}, {"[::]", "[::]"}};
  for (const auto& [given, host] : hosts) {
    std::vector<std::string> arguments = {"--zookeeper-client-port=2181", "--zookeeper-secure-client-port=2281",
                                          "--auto-tls"};
    if (!given.empty()) arguments.push_back("--zookeeper-client-address=" + given);
    const Settings settings = SettingsOfArguments(arguments).value();
    EXPECT_EQ(settings.zookeeper.address, host + ":2181");
    EXPECT_EQ(settings.zookeeper.secure_address, host + ":2281");
  }
  EXPECT_EQ(SettingsOfArguments({"--zookeeper-secure-client-port=0", "--auto-tls"}).value().zookeeper.address, "");
}

TEST(ZooKeeperFlagsTest, AFileAndTheEnvironmentSetThem) {
  FlagValues file;
  ASSERT_TRUE(ReadFlagsFromYaml("zookeeper-client-port: 2181\n"
                                "zookeeper-min-session-timeout: 500ms\n"
                                "zookeeper-max-session-timeout: 2m\n"
                                "zookeeper-max-request-bytes: 2000000\n"
                                "zookeeper-max-client-connections: 60\n"
                                "zookeeper-4lw-commands-whitelist: [ruok, mntr]\n"
                                "zookeeper-super-digest: super:D/InIHSb7yEEbrWz8b9l71RjZJU=\n",
                                file)
                  .ok());
  const Settings settings = MakeSettings(file).value();
  EXPECT_TRUE(settings.remarks.empty());
  const zookeeper::Options& options = settings.zookeeper.options;
  EXPECT_EQ(options.session_timeout_millis_min, 500);
  EXPECT_EQ(options.session_timeout_millis_max, 120'000);
  EXPECT_EQ(options.request_bytes_max, 2'000'000u);
  EXPECT_EQ(options.connections_per_address_max, 60u);
  EXPECT_EQ(options.four_letter_words, (std::vector<std::string>{"ruok", "mntr"}));
  EXPECT_EQ(options.super_digest, "super:D/InIHSb7yEEbrWz8b9l71RjZJU=");

  const auto variables = ReadFlags({}, [](const std::string& name) {
    return name == "ETCD_ZOOKEEPER_CLIENT_PORT" ? std::optional<std::string>("2182") : std::nullopt;
  });
  EXPECT_EQ(MakeSettings(variables.value()).value().zookeeper.address, "127.0.0.1:2182");
}

TEST(ZooKeeperFlagsTest, LimitsFollowTheMembersOtherFlags) {
  const zookeeper::Options options =
      SettingsOfArguments(
          {"--max-client-buffer-bytes=40000000", "--max-watch-bytes=5000000", "--max-response-bytes=900000000"})
          .value()
          .zookeeper.options;
  EXPECT_EQ(options.buffer_bytes_max, 40'000'000u);
  EXPECT_EQ(options.response_bytes_max, 10'000'000u);
  EXPECT_EQ(options.watch_bytes_max, 5'000'000u);
  EXPECT_EQ(options.connection_watch_bytes_max, 5'000'000u);
  EXPECT_EQ(SettingsOfArguments({"--max-watch-bytes=4000000000"})->zookeeper.options.connection_watch_bytes_max,
            4'000'000'000u);

  const auto large_nodes =
      SettingsOfArguments({"--max-response-bytes=2000000", "--zookeeper-max-request-bytes=3000000"});
  EXPECT_GT(large_nodes.value().zookeeper.options.response_bytes_max, 3'000'000u);
  const auto huge = SettingsOfArguments({"--max-response-bytes=2000000000", "--max-client-buffer-bytes=20000000000"});
  EXPECT_EQ(zookeeper::CheckOptions(huge.value().zookeeper.options), absl::OkStatus());
}

TEST(ZooKeeperFlagsTest, AFlagWithoutAPortIsReported) {
  EXPECT_EQ(SettingsOfArguments({"--zookeeper-client-address=0.0.0.0"}).value().remarks,
            std::vector<std::string>{"--zookeeper-client-address has no effect without --zookeeper-client-port or "
                                     "--zookeeper-secure-client-port"});
}

TEST(ZooKeeperFlagsTest, AnErrorNamesTheFlag) {
  // In each case, the last argument is the invalid one.
  const std::vector<std::string> cases[] = {
      {"--zookeeper-client-port=65536"},
      {"--zookeeper-client-port=-1"},
      {"--zookeeper-client-port=localhost:2181"},
      {"--zookeeper-client-port=2181", "--zookeeper-client-address="},
      {"--zookeeper-client-port=2181", "--zookeeper-client-address=localhost:2181"},
      {"--zookeeper-client-port=2181", "--zookeeper-client-address=http://localhost"},
      {"--zookeeper-client-port=2181", "--zookeeper-client-address=a,b"},
      {"--zookeeper-secure-client-port=2281"},
      {"--auto-tls", "--zookeeper-client-port=2181", "--zookeeper-secure-client-port=2181"},
      {"--zookeeper-port-unification"},
      {"--zookeeper-client-auth=maybe"},
      {"--zookeeper-client-auth=need"},
      {"--zookeeper-admin-urls=8080"},
      {"--zookeeper-admin-urls=https://localhost:8080"},
      {"--zookeeper-admin-path=/<b>"},
      {"--zookeeper-min-session-timeout=4000"},
      {"--zookeeper-min-session-timeout=0"},
      {"--zookeeper-min-session-timeout=41s"},
      {"--zookeeper-max-session-timeout=25h"},
      {"--zookeeper-max-request-bytes=0"},
      {"--zookeeper-max-request-bytes=4000000000"},
      {"--max-client-buffer-bytes=16777216", "--zookeeper-max-request-bytes=4194305"},
      {"--zookeeper-max-client-connections=-1"},
      {"--zookeeper-4lw-commands-whitelist=ruok mntr"},
      {"--zookeeper-4lw-commands-whitelist=ruok,rouk"},
      {"--zookeeper-super-digest=super"},
      {"--zookeeper-super-digest=super:D/InIHSb7yEEbrWz8b9l71RjZJU"},
      {"--zookeeper-super-digest=super:hunter22"},
      {"--zookeeper-kerberos-auth-to-local=DEFAULT x"},
      {"--zookeeper-kerberos-auth-to-local=RULE:[1:$2]"},
      {"--zookeeper-kerberos-auth-to-local=RULE:[1:$1]([a)"},
      {"--zookeeper-kerberos-auth-to-local=RULE:[1:$1](\\Aa)"},
      {"--zookeeper-kerberos-auth-to-local=RULE:[1:$1]([a-z&&b])"},
      {"--zookeeper-kerberos-auth-to-local=RULE:[1:$1]s/a/$&/"},
  };
  for (const std::vector<std::string>& arguments : cases) {
    const std::string message(SettingsOfArguments(arguments).status().message());
    const std::string flag = arguments.back().substr(0, arguments.back().find('='));
    EXPECT_TRUE(message.starts_with(flag)) << arguments.back() << ": " << message;
    EXPECT_EQ(message.find("hunter22"), std::string::npos);
  }
}

TEST(JaasFileTest, OnlyTheSectionServerCounts) {
  const auto server = ParseJaasFile(R"(// A comment.
      QuorumServer { a.Digest required user_peer="p"; };
      Server { a.Digest required /* user_old="o" */ user_ann = "a;\"//" user_bob=b;
               a.Krb5LoginModule required keyTab="/k" principal='z/h@R'; };)");
  ASSERT_TRUE(server.ok()) << server.status();
  EXPECT_EQ(server->passwords, (std::map<std::string, std::string>{{"ann", "a;\"//"}, {"bob", "b"}}));
  EXPECT_EQ(server->keytab + server->principal, "/kz/h@R");
}

TEST(JaasFileTest, EscapesAndPropertiesAreThoseOfJava) {
  const std::string text = R"(Zk { a.Krb5LoginModule required keyTab="file:${/}k"
                                  user_a="\101\t\344\477\q" user_b="${p}${{p}}${p"; };)";
  const JaasServer server = ParseJaasFile(text, "Zk", ParseJavaProperties("p=${p}\\u0041\\q\\\\\nq=1")).value();
  EXPECT_EQ(server.passwords, (JavaProperties{{"a", "A\t\u00e4'7q"}, {"b", "${p}Aq\\${{p}}${p"}}));
  EXPECT_EQ(server.keytab, "/k");
  EXPECT_EQ(ParseJaasFile(text, "Zk").status().message(),
            "line 2: define its Java property in --zookeeper-jaas-properties-file");
}

TEST(PrincipalRulesTest, TheFirstRuleThatAppliesNamesTheUser) {
  const std::string rules =
      R"(RULE:[2:$1@$0](.*@\QB.C\E$)s/@.*/-b/ RULE:[1:$1](ann)s/(n)/$1o/g RULE:[1:$1@$0](x@A) DEFAULT)";
  const auto identity_of = zookeeper::CompilePrincipalRules({rules, true, true}).value();
  for (const auto& [principal, identity] : JavaProperties{{"k/h@B.C", "k-b"},
                                                          {"k/h@BxC", "k/h@BxC"},
                                                          {"k/h@A", "k"},
                                                          {"ann@Z", "anono"},
                                                          {"x@A", "x@A"},
                                                          {"a/b/c@A", ""},
                                                          {"a@b@A", ""},
                                                          {std::string(600, 'a') + "@A", ""}}) {
    EXPECT_EQ(identity_of(principal, "A").value_or(""), identity);
  }
  EXPECT_EQ(zookeeper::CompilePrincipalRules({rules}).value()("k/h@B.C", "A").value(), "k-b/h@B.C");
}

TEST(JaasFileTest, EveryTruncationIsRefusedWithoutThePassword) {
  const std::string text = R"(Server { a.Digest required user_ann="secret\\"; /**/ };)";
  for (size_t size = 0; size < text.size(); ++size) {
    const absl::Status status = ParseJaasFile(text.substr(0, size)).status();
    EXPECT_TRUE(!status.ok() && status.message().find("secret") == std::string::npos) << size;
  }
}

TEST(ZooConfigTest, EachSettingBecomesAFlagOrIsNamed) {
  EXPECT_EQ(
      TranslateZooConfig("# A comment.\r\ntickTime = 1000\r\nmaxSessionTimeout: 90000\nskipACL=yes\n"
                         "server.1=[::1]:2888:3888;2182\nserver.2=b\\:2888\\:3888;b:2183\n"
                         "DigestAuthenticationProvider.digestAlg=SHA\n"
                         "4lw.commands.whitelist=ruok, foo, \\\n *\nsessionRequireClientSASLAuth=true\nother=secret"),
      "# On m1 only: --zookeeper-client-port=2182\n# On m1 only: --zookeeper-client-address=::\n"
      "# On m2 only: --zookeeper-client-port=2183\n# On m2 only: --zookeeper-client-address=b\n"
      "--initial-cluster=m1=http://\\[::1\\]:2888,m2=http://b:2888\n"
      "--zookeeper-max-client-connections=60\n# The whitelist's 'foo' is no four-letter word, and is left out.\n"
      "--zookeeper-4lw-commands-whitelist=ruok,\\*\n--zookeeper-digest-algorithm=SHA1\n"
      "--zookeeper-min-session-timeout=2000ms\n--zookeeper-max-session-timeout=90000ms\n"
      "--zookeeper-admin-urls=http://\\[::\\]:8080\n"
      "--zookeeper-skip-acl=true\n--zookeeper-enforce-auth-schemes=sasl\n# other has no flag.\n");
}

TEST(ZooConfigTest, WhatZooKeeperIgnoresBecomesNoFlag) {
  for (const std::string name : {"zookeeper.skipACL", "jute.maxbuffer", "readonlymode.enabled"}) {
    EXPECT_TRUE(TranslateZooConfig(name + "=yes")
                    .starts_with(TranslateZooConfig("") + "# " + name + " has no flag: ZooKeeper ignores"));
  }
}

TEST(ZooConfigTest, AnUnusableValueIsNamedAndBecomesNoFlag) {
  for (const std::string line :
       {"clientPort=abc", "secureClientPort=65536", "snapCount=x", "maxClientCnxns=-1", "tickTime=0",
        "minSessionTimeout=70000", "maxSessionTimeout=1s", "server.1=a:b:c", "security.auth_to_local=x"}) {
    const std::string output = TranslateZooConfig(line);
    EXPECT_NE(output.find(line.substr(0, line.find('='))), std::string::npos) << output;
    std::vector<std::string> flags = absl::StrSplit(output, '\n');
    std::erase_if(flags, [](const std::string& flag) { return !flag.starts_with("--"); });
    EXPECT_EQ(SettingsOfArguments(flags).status(), absl::OkStatus()) << line;
  }
}

TEST(ZooConfigTest, NoSettingChangesItsMeaningOrVanishes) {
  for (const std::string name : {"superUser", "superUser.1", "enforce.auth.schemes", "clientPortAddress"}) {
    EXPECT_TRUE(TranslateZooConfig(name + "=a,b").starts_with(TranslateZooConfig("") + "# " + name + " has no flag"));
  }
  EXPECT_TRUE(TranslateZooConfig("superUser=a\nsuperUser.1=b").ends_with("--zookeeper-sasl-super-users=a,b\n"));
  for (const std::string number : {"256", "0x100", "0400"}) {
    EXPECT_TRUE(TranslateZooConfig("snapCount=" + number).starts_with("--snapshot-count=256\n"));
  }
}

TEST(ZooConfigTest, TheFlagsServeTheSameClients) {
  for (const auto& [config, line] : JavaProperties{
           {"clientPort=1\nclientPortAddress=0.0.0.0", "--zookeeper-client-address=::"},
           {"clientPort=1\nclientPortAddress=a\nsecureClientPort=2", "--zookeeper-secure-client-address=::"},
           {"secureClientPort=2\nssl.clientAuth=WANT\nssl.trustStore.location=a", "--zookeeper-client-auth=want"},
           {"secureClientPort=2\nssl.clientAuth=want", "--zookeeper-client-auth=none"},
           {"server.1=a:1:2;;3", "# On m1 only: --zookeeper-secure-client-port=3"},
           {"client.portUnification=true\nssl.trustStore.location=/ca.pem", "--trusted-ca-file=/ca.pem"},
           {"server.1=0.0.0.0:1:2", "# --initial-cluster=m1=http://HOST_OF_m1:1"},
           {"server.1=a:1:2:observer\nserver.2=b:1:2:OBSERVER", "--max-learners=3"},
           {"server.1=a:1:2:observer;3", "# On m1 only: --zookeeper-client-port=3"}}) {
    EXPECT_NE(("\n" + TranslateZooConfig(config)).find("\n" + line + "\n"), std::string::npos) << config;
  }
  EXPECT_EQ(TranslateZooConfig("clientPort=0"), TranslateZooConfig(""));
}

}  // namespace
}  // namespace lockstep::server
