#include "server/zookeeper/event_batcher.h"

#include <utility>

#include "kvsm/znodes/jute.h"
#include "server/zookeeper/frames.h"

namespace lockstep::zookeeper {
namespace {

constexpr size_t kBlockBytes = 32 << 10;

}  // namespace

void EventBatcher::Add(const znodes::Change& change, const std::vector<ConnectionId>& watchers) {
  if (watchers.empty()) return;
  std::shared_ptr<std::string>& block = blocks_[change.type == znodes::EventType::kChildrenChanged ? 1 : 0];
  std::string acl;
  znodes::JuteWriter(acl).Acls(change.acl);
  if (count_ == 0 || batch_.block != block || block->size() >= kBlockBytes || acl != acl_ || watchers != watchers_) {
    BeginBatch(change, watchers, std::move(acl));
    if (block.use_count() == 1 && block->capacity() <= 2 * kBlockBytes) block->clear();
    if (block != nullptr && block->size() >= kBlockBytes) std::exchange(block, nullptr)->shrink_to_fit();
    if (block == nullptr) block = std::make_shared<std::string>();
    batch_ = {block, block->size(), block->size()};
  }
  AppendEvent(change.type, change.path, change.zxid, *block);
  batch_.end = block->size();
  ++count_;
}

void EventBatcher::BeginBatch(const znodes::Change& change, const std::vector<ConnectionId>& watchers,
                              std::string acl) {
  Flush();
  watchers_ = watchers;
  acl_ = std::move(acl);
  readers_.clear();
  for (const ConnectionId id : watchers) {
    if (find_(id)->MayRead(change.acl)) readers_.push_back(id);
  }
  if (!flush_timer_.is_set()) flush_timer_.Set(0, [this] { Flush(); });
}

void EventBatcher::Flush() {
  if (count_ == 0) return;
  const size_t count = std::exchange(count_, 0);
  const SharedSpan batch = std::exchange(batch_, {});
  for (const ConnectionId id : readers_) {
    if (Receiver* const receiver = find_(id)) receiver->OnEvents(batch, count, readers_.size());
  }
}

}  // namespace lockstep::zookeeper
