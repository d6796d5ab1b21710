#include "server/etcd/service/snapshot_stream.h"

#include <openssl/evp.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/little_endian.h"
#include "kvsm/api/maintenance.pb.h"
#include "runtime/lifetime.h"
#include "server/etcd/files/etcd_backup.h"
#include "server/store/image_source.h"

namespace lockstep::server {
namespace {

using kvsm::Error;

constexpr uint64_t kBackupBlockBytes = 512;  // etcd's clients want whole ones before the digest.
constexpr size_t kBlobBytes = 32 << 10;
constexpr size_t kIndexBytesMin = 1 << 20;
constexpr size_t kUnsentBytesMax = 1 << 20;
// A backup waits this many election timeouts for the first leader since the member's start.
constexpr int kStartTimeouts = 3;

// The code is not Unavailable, because etcd's clients would then ask again, a hundred times.
RpcStatus NoBackupWithoutQuorum() {
  return {RpcCode::kFailedPrecondition,
          "etcdserver: no leader: this member reaches no majority, so a backup could lack acknowledged writes. Ask "
          "another member, or start the others. If a majority is lost for good, stop this member, copy its data "
          "directory, start it with --force-new-cluster, and save then"};
}

struct EndDigest {
  void operator()(EVP_MD_CTX* digest) const { EVP_MD_CTX_free(digest); }
};

class SnapshotStream final : public RpcStream {
 public:
  using Call = std::shared_ptr<ServiceCall>;

  SnapshotStream(ServiceContext& context, const Leaderless& leaderless, Call call)
      : context_(context), leaderless_(leaderless), call_(std::move(call)), digest_(EVP_MD_CTX_new()) {
    EVP_DigestInit_ex(digest_.get(), EVP_sha256(), nullptr);
  }
  ~SnapshotStream() override { lifetime_.End(); }
  void OnMessage(std::string_view) override {
    if (std::exchange(is_asked_, true)) return;
    context_.reads.Await(lifetime_.Guard([this](const RpcStatus& status) {
      if (ended_) return;
      patience_.Stop();
      if (status.ok()) return BeginWhenWhole();
      const bool is_alone = context_.consensus != nullptr && !context_.has_leader() && !call_->metadata().has_leader;
      Refuse(is_alone ? NoBackupWithoutQuorum() : status);
    }));
    if (!call_->metadata().has_leader) AwaitCutOff(/*timeouts=*/0);
  }
  void OnHalfClosed() override {}
  void OnProgress() override { Pump(); }
  void OnEnded() override {
    source_ = nullptr;
    patience_.Stop();
    reservation_.Release();
    reader_ = nullptr;
    ended_ = true;
  }

 private:
  void Refuse(const RpcStatus& status) {
    OnEnded();
    call_->Finish(status);
  }
  // A member that has just started counts as cut off, although the others may be starting too.
  void AwaitCutOff(int timeouts) {
    const bool has_waited = context_.reads.caught_up() || timeouts >= kStartTimeouts;
    if (has_waited && context_.consensus != nullptr && leaderless_.is_cut_off()) return Refuse(NoBackupWithoutQuorum());
    patience_.Set(context_.TimeoutMicros(), [this, timeouts] { AwaitCutOff(timeouts + 1); });
  }
  void BeginWhenWhole() {
    context_.WhenWhole(lifetime_.Guard([this] {
      if (!ended_) Begin();
    }));
  }
  void Begin() {
    KvMachine& machine = context_.machine;
    // The state that is sent decides who may have it.
    const Error denied = machine.state()->auth().IsRoot(context_.access.Of(*call_));
    if (denied != Error::kNone) return Refuse(StatusOf(denied));
    // A backup may take hours, so it leaves most of its account, and all reservations, to the parsing of requests.
    const size_t share = context_.options.memory->scale(runtime::Account::kWork) / 4;
    const size_t index_bytes = std::clamp(share, kIndexBytesMin, EtcdBackup::kIndexBytesDefault);
    if (!reservation_.MayProduce()) return;
    reservation_.Set(std::min({share, index_bytes, static_cast<size_t>(context_.quota.UsedBytes())}));
    reader_ = context_.quota.AddReader([this](const RpcStatus& why) { Refuse(why); });
    keys_ = machine.state();
    revision_ = keys_->revision();
    remaining_ = static_cast<uint64_t>(keys_->bytes());
    if (context_.options.backups_are_images) {
      source_ = std::make_unique<ImageSource>(keys_, kvsm::ZnodeReader::Source::kTree);
    } else {
      source_ = std::make_unique<EtcdBackup>(keys_, index_bytes);
    }
    Pump();
  }
  // As much as the client takes; the rest when it has taken that.
  void Pump() {
    if (!MaySend() || std::exchange(is_pumping_, true)) return;
    context_.turns.Later(keys_, [this, alive = lifetime_.alive()](const kvsm::Slice&) {
      if (*alive && MaySend()) SendSome();
      return *alive && (is_pumping_ = MaySend());
    });
  }
  bool MaySend() const {
    return !ended_ && source_ != nullptr && call_->unsent_bytes() < context_.options.Threshold(kUnsentBytesMax);
  }
  void SendSome() {
    if (source_->Seek()) return;
    const size_t blob_bytes = context_.options.Threshold(kBlobBytes);
    const auto read = source_->Read(blob_bytes);
    if (!read.ok()) return Refuse({RpcCode::kInternal, std::string(read.status().message())});
    if (read->empty()) return End();
    keys_->work().SpendBytes(read->size());
    Sum(*read);
    for (size_t at = 0; at < read->size(); at += blob_bytes) {
      const std::string piece = read->substr(at, blob_bytes);
      // How much is left is an estimate: what is sent is encoded differently from what is kept.
      remaining_ = std::max<uint64_t>(1, remaining_ - std::min<uint64_t>(remaining_, piece.size()));
      SendPiece(piece, remaining_);
    }
  }
  void SendPiece(const std::string& piece, uint64_t remaining) {
    etcdserverpb::SnapshotResponse response;
    response.set_blob(piece);
    response.set_remaining_bytes(remaining);
    response.set_version(MinorVersionOf(context_.options.version));
    call_->Send(revision_, response);
  }
  void Sum(const std::string& piece) {
    EVP_DigestUpdate(digest_.get(), piece.data(), piece.size());
    sent_ += piece.size();
  }
  void End() {
    OnEnded();
    if (context_.options.backups_are_images) SendSize();
    std::string sum(EVP_MAX_MD_SIZE, '\0');
    unsigned size = 0;
    EVP_DigestFinal_ex(digest_.get(), reinterpret_cast<unsigned char*>(sum.data()), &size);
    sum.resize(size);
    SendPiece(sum, 0);
    call_->Finish({});
  }

  // An image's last block ends with the image's size.
  void SendSize() {
    std::string tail((kBackupBlockBytes - (sent_ + sizeof sent_) % kBackupBlockBytes) % kBackupBlockBytes, '\0');
    AppendLittle(tail, sent_);
    Sum(tail);
    SendPiece(tail, EVP_MAX_MD_SIZE);
  }

  ServiceContext& context_;
  const Leaderless& leaderless_;
  const Call call_;
  runtime::Timer patience_{context_.scheduler};
  std::unique_ptr<EVP_MD_CTX, EndDigest> digest_;
  std::shared_ptr<kvsm::Machine> keys_;  // That are sent.
  std::unique_ptr<runtime::SnapshotSource> source_;
  runtime::MemoryCharge reservation_{context_.options.memory, runtime::Account::kWork, [this] { BeginWhenWhole(); }};
  std::shared_ptr<void> reader_;
  kvsm::Revision revision_ = 0;
  uint64_t remaining_ = 0;
  uint64_t sent_ = 0;
  bool is_asked_ = false;
  bool is_pumping_ = false;
  bool ended_ = false;
  runtime::Lifetime lifetime_;
};

}  // namespace

std::unique_ptr<RpcStream> BeginSnapshotStream(ServiceContext& context, const Leaderless& leaderless,
                                               std::shared_ptr<ServiceCall> call) {
  return std::make_unique<SnapshotStream>(context, leaderless, std::move(call));
}

}  // namespace lockstep::server
