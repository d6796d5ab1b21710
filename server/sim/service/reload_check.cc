#include "server/sim/service/reload_check.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "kvsm/image.h"
#include "kvsm/machine.h"
#include "kvsm/memory/memory_engine.h"
#include "kvsm/model/model.h"
#include "kvsm/model/tape.h"
#include "kvsm/storage.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"
#include "server/sim/service/evidence.h"
#include "server/sim/service/habits.h"
#include "sim/server_disk.h"

namespace lockstep::sim {
namespace {

class ReloadCheck {
 public:
  ReloadCheck(World& world, const StorageOpener& open_storage)
      : world_(world), open_storage_(open_storage), choices_(Choices::Seeded(world.choices.Bits())) {}
  ~ReloadCheck() { ++process_; }

  void Run(const std::vector<std::string>& log, size_t generated) {
    constexpr size_t kReloads = 16;
    reload_odds_ = 1 + (log.size() + generated) / kReloads;
    OpenStorage();
    store_ = std::make_shared<kvsm::Machine>(storage_->MakeEngine());
    kvsm::model::Model model;
    for (const std::string& command : log) {
      if (generated != 0) model.Apply(command);
      Apply(command);
    }
    for (const std::string& command : generated != 0 ? DrawBulkCommands() : std::vector<std::string>()) {
      ExpectReply("the model", Apply(command), model.Apply(command));
    }
    for (; generated > 0 && !world_.failed(); --generated) {
      kvsm::model::Tape tape = DrawTape(256);
      const std::string command = tape.Command(model.revision(), model.log_millis());
      ExpectReply("the model", Apply(command), model.Apply(command));
      ExpectRange("after ", tape.Range(model.revision()), model);
    }
  }

 private:
  static std::string ImageOf(const std::shared_ptr<kvsm::Machine>& store) {
    kvsm::Image image(store);
    std::string bytes;
    for (std::string piece; !(piece = image.Read(1 << 20)).empty();) bytes += piece;
    return bytes;
  }
  static void Require(const absl::Status& status) {
    if (!status.ok()) throw ProcessExit{status};
  }

  void Fail(const std::string& what) {
    world_.Fail("ReloadProp", kNoNode,
                absl::StrCat("at command ", applied_, ", a separate store that is often reloaded ", what));
  }

  void ExpectReply(const char* reference, std::string_view found, std::string_view expected) {
    if (found != expected)
      Fail(absl::StrCat("disagrees with ", reference, " about ", DescribeWrongReply(command_, expected, found)));
  }

  // Shows the text around the first difference, which in an image has the names of the keys there.
  void Expect(const std::string& what, std::string_view found, std::string_view expected) {
    if (found == expected) return;
    constexpr size_t kShownBytes = 120;
    const auto same = static_cast<size_t>(std::ranges::mismatch(found, expected).in1 - found.begin());
    const auto show = [from = same - std::min(same, kShownBytes / 2)](std::string_view bytes) {
      std::string text;
      for (const char byte : bytes.substr(from, kShownBytes))
        text += absl::ascii_isprint(byte) ? std::string(1, byte)
                                          : absl::StrCat("<", uint32_t{static_cast<uint8_t>(byte)}, ">");
      return text;
    };
    Fail(absl::StrCat("is wrong at byte ", same, " of ", what, ", after ", DescribeCommand(command_),
                      "\nexpected: ", show(expected), "\nactual:   ", show(found)));
  }

  template <typename Reference>
  void ExpectRange(const char* when, const etcdserverpb::RangeRequest& range, Reference& reference) {
    etcdserverpb::RangeResponse expected, found;
    const kvsm::Error error = reference.Range(range, expected), found_error = store_->Range(range, found);
    if (found_error == error && found.SerializeAsString() == expected.SerializeAsString()) return;
    const auto text = [](kvsm::Error any) {
      return std::string(any == kvsm::Error::kNone ? "OK" : kvsm::InfoOf(any).text);
    };
    Fail(absl::StrCat("is wrong ", when, DescribeCommand(command_), " about Range {", range.ShortDebugString(), "}",
                      error == found_error ? DescribeDifference(expected, found)
                                           : "\nexpected: " + text(error) + "\nactual:   " + text(found_error)));
  }

  // Returns commands that put many adjacent keys, most of them with one lease, and then revoke that lease.
  std::vector<std::string> DrawBulkCommands() {
    constexpr int64_t kLease = 1;
    std::vector<std::string> commands;
    const auto add = [&commands](kvsm::CommandKind kind, const google::protobuf::MessageLite& request) {
      std::string body = request.SerializeAsString();
      kvsm::AddAsker(kvsm::Asker::Member(), kind, body);
      commands.push_back(kvsm::EncodeCommand(kind, 0, body));
    };
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(kLease);
    grant.set_ttl(1);
    add(kvsm::CommandKind::kLeaseGrant, grant);
    for (uint64_t count = choices_.Below(60); count > 0; --count) {
      etcdserverpb::PutRequest put;
      put.set_key(absl::StrCat("b/", count));
      put.set_lease(choices_.Below(8) != 0 ? kLease : 0);
      add(kvsm::CommandKind::kPut, put);
    }
    etcdserverpb::LeaseRevokeRequest revoke;
    revoke.set_id(kLease);
    add(kvsm::CommandKind::kLeaseRevoke, revoke);
    return commands;
  }

  std::string Apply(const std::string& command) {
    // A run that draws nothing for long is taken to hang (cli/hang_guard.h), and a long log can take minutes.
    constexpr size_t kCommandsPerSeed = 1000;
    if (++applied_ % kCommandsPerSeed == 0) choices_ = Choices::Seeded(world_.choices.Bits());
    command_ = command;
    std::string expected, reply;
    store_->work().SetThresholdDivisor(threshold_divisor_);
    store_->work().SetSlice(1 + choices_.Below(20));
    while (store_->ApplySome(command, kvsm::Slice(store_->work()), reply)) {
      if (choices_.Below(2) == 0) ReadBetweenSlices();
    }
    reference_->Apply(command, expected);
    Require(reference_->EndTurn());
    ExpectReply("one that never is", reply, expected);
    if (choices_.Below(3) == 0) store_->Collect(choices_.Below(20));
    if (choices_.Below(2) == 0) Commit();
    ReadSlowly();
    if (choices_.Below(reload_odds_) == 0) {
      slow_image_.reset();
      open_storage_ != nullptr&& choices_.Below(4) != 0 ? Reopen() : Restore();
      Expect("the reloaded image", ImageOf(store_), ImageOf(reference_));
    }
    const auto size = [](kvsm::Machine& store) {
      return absl::StrCat(store.key_count(), " keys, ", store.bytes(), " bytes");
    };
    Expect("the size", size(*store_), size(*reference_));
    return reply;
  }

  kvsm::model::Tape DrawTape(size_t size) {
    std::vector<uint8_t> bytes(size);
    for (uint8_t& byte : bytes) byte = static_cast<uint8_t>(choices_.Below(256));
    return kvsm::model::Tape(std::move(bytes));
  }

  // An expiry takes one revision for each lease, so readers may see a later revision than the one before the command.
  void ReadBetweenSlices() {
    if (store_->revision() != reference_->revision() || store_->compact_revision() != reference_->compact_revision())
      return;
    ExpectRange("between the slices of ", DrawTape(32).Range(reference_->revision()), *reference_);
  }

  // Reads an image in many steps, while later commands and the garbage collection change the store.
  void ReadSlowly() {
    if (!slow_image_.has_value()) {
      slow_image_.emplace(store_);
      unread_ = ImageOf(reference_);
    }
    const std::string piece = slow_image_->Read(1 + unread_.size() / 8);
    Expect("the next piece of an earlier image", piece, piece.empty() ? unread_ : unread_.substr(0, piece.size()));
    unread_.erase(0, piece.size());
    if (piece.empty()) slow_image_.reset();
  }

  // The engine refuses a commit while its background work is behind, and the driver would repeat it too.
  void Commit() {
    absl::Status status = store_->EndTurn();
    while (absl::IsResourceExhausted(status) && clock_.RunNext()) status = store_->EndTurn();
    Require(status);
    if (choices_.Below(2) == 0) clock_.RunNext();
  }

  void OpenStorage() {
    storage_ = open_storage_ == nullptr
                   ? std::make_shared<kvsm::MemoryStorage>()
                   : open_storage_({disk_, no_faults_, clock_, process_,
                                    [this, own = process_] { return process_ != own; }, [this] { ++process_; }});
  }

  void Restore() {
    kvsm::ImageReader reader(storage_->MakeEngine());
    Require(reader.Take(ImageOf(store_)));
    auto restored = reader.Finish();
    Require(restored.status());
    store_ = *std::move(restored);
    Commit();
  }

  void Reopen() {
    Commit();
    Require(storage_->Sync()());
    ++process_;
    store_.reset();
    storage_.reset();
    disk_ = disk_.Durable();
    OpenStorage();
    auto engine = storage_->OpenEngine();
    Require(engine.status());
    if (*engine == nullptr) Require(absl::DataLossError("the disk has no state"));
    auto opened = kvsm::Machine::Open(*std::move(engine));
    Require(opened.status());
    store_ = *std::move(opened);
  }

  World& world_;
  const StorageOpener& open_storage_;
  Choices choices_;
  const uint64_t threshold_divisor_ = kThresholdDivisors[choices_.Below(std::size(kThresholdDivisors))];
  uint64_t reload_odds_ = 1;
  size_t applied_ = 0;
  std::string command_;
  uint64_t process_ = 0;  // Incrementing this id kills the process that has the storage open.
  runtime::MemoryDisk disk_;
  runtime::MemoryClock clock_;
  runtime::DiskFaults no_faults_;
  std::shared_ptr<kvsm::Storage> storage_;
  std::shared_ptr<kvsm::Machine> store_;
  std::optional<kvsm::Image> slow_image_;
  std::string unread_;  // Holds what `slow_image_` has yet to return.
  const std::shared_ptr<kvsm::Machine> reference_ =
      std::make_shared<kvsm::Machine>(std::make_unique<kvsm::MemoryEngine>());
};

}  // namespace

void CheckReloads(World& world, const std::vector<std::string>& log, size_t generated,
                  const StorageOpener& open_storage) {
  try {
    ReloadCheck(world, open_storage).Run(log, generated);
  } catch (const ProcessExit& exit) {
    world.Fail("ReloadProp", kNoNode, "a store cannot be reloaded: " + exit.why.ToString());
  }
}

}  // namespace lockstep::sim
