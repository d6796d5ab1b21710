// Fuzzes the readers of ZooKeeper's snapshots and logs, the replay, and the conversion to rows.
//
// The first byte selects what the rest is: a snapshot file, a log file, a snapshot without its checksum trailer, or a
// series of transactions that each start with their size in one byte. For the last two, the target adds the checksums,
// so that mutations get past them.
#include <random>

#include "core/check.h"
#include "kvsm/znodes/state.h"
#include "server/zookeeper/files/conversion.h"
#include "server/zookeeper/files/testing/ensemble.h"
#include "server/zookeeper/files/testing/file_writer.h"
#include "tests/fuzzers/fuzzer.h"

namespace lockstep::tests {
namespace {

namespace files = zookeeper::files;

enum Form : char { kSnapshotFile, kLogFile, kUnsealedSnapshot, kTransactions, kFormCount };

std::string LogOfTransactions(std::string_view rest) {
  std::string log = files::FileHeader("ZKLG");
  while (!rest.empty()) {
    const std::string_view transaction = rest.substr(1, static_cast<uint8_t>(rest[0]));
    log += files::LogRecord(transaction);
    rest.remove_prefix(1 + transaction.size());
  }
  return log;
}

absl::StatusOr<files::Recovered> Recover(Form form, std::string bytes) {
  if (form == kUnsealedSnapshot) files::AppendSeal(bytes);
  if (form == kSnapshotFile || form == kUnsealedSnapshot) {
    return files::RecoverSnapshot("snapshot", files::FileInput::Of(bytes));
  }
  const files::FileContents contents = {{"data/log.1", form == kLogFile ? bytes : LogOfTransactions(bytes)}};
  return files::RecoverDirectory(files::MemoryFileSystem(contents), {.data_dir = "data"});
}

std::string TransactionsOfLog(std::string_view log) {
  std::string transactions;
  for (znodes::JuteReader in(log.substr(files::FileHeader("ZKLG").size())); in.Long() != 0; in.Bool()) {
    const std::string_view bytes = in.String();
    if (bytes.size() > UINT8_MAX || !files::DecodeTransaction(bytes).ok()) break;
    transactions.append(1, static_cast<char>(bytes.size())).append(bytes);
  }
  return transactions;
}

}  // namespace

std::vector<std::string> FuzzSeeds() {
  std::string snapshot = files::FileHeader("ZKSN");
  const znodes::Acl acl{znodes::kPermitRead, {"sasl", "kafka"}};
  znodes::JuteWriter(snapshot).Int(1).Long(7).Int(5000).Int(1).Long(1).Acls({&acl, 1});
  for (const char* path : {"/", "/a", "/zookeeper", "/zookeeper/quota", "/zookeeper/quota/a",
                           "/zookeeper/quota/a/zookeeper_limits", "/zookeeper/quota/a/zookeeper_stats"}) {
    files::AppendSnapshotNode(snapshot, path, "data", -1, {});
  }
  files::AppendSnapshotNode(snapshot, "/a/b", std::nullopt, 1, {.czxid = 3, .ephemeral_owner = 7});
  znodes::JuteWriter(snapshot).String("/");
  std::vector<std::string> seeds = {char{kUnsealedSnapshot} + snapshot};
  files::AppendSeal(snapshot);
  for (const std::string& file :
       {snapshot, files::CompressWithGzip(snapshot), files::CompressWithSnappy(snapshot, 99)}) {
    seeds.push_back(char{kSnapshotFile} + file);
  }

  std::mt19937_64 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the seeds must be repeatable.
  const files::Ensemble ensemble = files::DrawEnsemble(12, [&random](uint64_t bound) { return random() % bound; });
  for (const files::ServerFiles& server : ensemble.servers) {
    for (const auto& [path, log] : server.contents) {
      if (!path.ends_with("/log.100000001")) continue;
      seeds.push_back(char{kLogFile} + log);
      seeds.push_back(char{kTransactions} + TransactionsOfLog(log));
    }
  }
  LOCKSTEP_CHECK(seeds.back().front() == kTransactions);
  return seeds;
}

bool FuzzOne(std::string_view input) {
  if (input.empty()) return false;
  auto recovered =
      Recover(static_cast<Form>(static_cast<uint8_t>(input[0]) % kFormCount), std::string(input.substr(1)));
  const auto converted = recovered.ok() ? files::Convert(*std::move(recovered)) : recovered.status();
  LOCKSTEP_CHECK(converted.ok() || absl::IsDataLoss(converted.status()));
  if (!converted.ok()) return false;

  // If the znode loader rejects a converted row, a real restore would fail too, so the input counts as rejected.
  kvsm::Work work;
  znodes::State::Loader loader(work);
  for (const auto& [name, value] : converted->rows) {
    if (!loader.Add(name, value).ok()) return false;
  }
  const auto state = loader.Finish();
  LOCKSTEP_CHECK(state.ok());
  const znodes::Statistics statistics = (*state)->statistics();
  LOCKSTEP_CHECK(static_cast<uint64_t>(statistics.nodes) == converted->nodes);
  LOCKSTEP_CHECK(static_cast<uint64_t>(statistics.ephemerals) == converted->ephemerals);
  LOCKSTEP_CHECK(static_cast<uint64_t>(statistics.sessions) == converted->sessions);
  return true;
}

}  // namespace lockstep::tests
