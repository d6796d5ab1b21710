#include "server/zookeeper/sim/export_check.h"

#include <array>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "server/zookeeper/files/conversion.h"
#include "server/zookeeper/files/snapshot_reader.h"
#include "server/zookeeper/files/snapshot_writer.h"

namespace lockstep::sim::zk {

void CheckExport(Context& context, const Ledger& ledger) {
  namespace files = zookeeper::files;
  World& world = context.world;
  if (ledger.state() == nullptr || world.failed()) return;
  files::SnapshotWriter writer;
  absl::Status status;
  ledger.VisitRows([&](std::string_view name, std::string_view value) { status.Update(writer.AddRow(name, value)); });
  LOCKSTEP_CHECK(status.ok() && writer.EndRows().ok());
  std::array<std::string, files::SnapshotWriter::kSections> sections;
  for (size_t i = 0; i < sections.size(); ++i) sections[i] = writer.Take(i);
  std::string file;
  writer.Assemble([&sections](size_t index, files::SnapshotWriter::Append append) { append(sections[index]); },
                  [&file](std::string_view bytes) { file += bytes; });
  const auto served = files::ReadSnapshot("the export", files::FileInput::Of(file));
  if (!served.ok()) return world.Fail("InheritedZnodes", kNoNode, std::string(served.status().message()));

  const int64_t start_micros = world.now + int64_t{writer.wait_millis()} * 1000;
  for (const auto& [path, node] : ledger.tree().nodes()) {
    const Ledger::Session* const holder = ledger.FindSession(node.stat.ephemeral_owner);
    if (node.stat.ephemeral_owner == 0 || holder == nullptr) continue;
    context.Reach(Goal::kEphemeralExported);
    const znodes::Password accepted = files::PasswordOf(node.stat.ephemeral_owner);
    const bool is_resumed = served->tree.sessions().contains(node.stat.ephemeral_owner) &&
                            holder->password == std::string_view(accepted.data(), accepted.size());
    const bool is_visible = served->tree.nodes().contains(path);
    if (is_visible && !is_resumed) {
      return world.Fail(
          "ExpiryComplete", kNoNode,
          "after an export, ZooKeeper would show " + path + " to its owner, and report that its session has expired");
    }
    if (!is_visible && start_micros < holder->relied_on_until_micros) {
      return world.Fail("LockOutlastsRecovery", kNoNode,
                        absl::StrCat("an export frees ", path, " at ", start_micros,
                                     " us, but its owner relies on it until ", holder->relied_on_until_micros, " us"));
    }
  }
}

}  // namespace lockstep::sim::zk
