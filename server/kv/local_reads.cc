#include "server/kv/local_reads.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "kvsm/machine.h"
#include "server/kv/operations.h"

namespace lockstep::kv::internal {
namespace {

// This limit bounds how long one batch of reads occupies the server's thread.
constexpr size_t kReadsPerBatch = 256;

}  // namespace

LocalReads::LocalReads(Caller& caller, Source source)
    : caller_(caller), source_(std::move(source)), timer_(caller.scheduler()) {}

void LocalReads::Get(std::string key, const GetOptions& options, int64_t deadline, Done<GetResponse> done) {
  if (source_ == nullptr || key.empty() || options.revision != 0 || source_() == nullptr) {
    return internal::Get(caller_, std::move(key), options, deadline, std::move(done));
  }
  std::vector<Read>& batch = batches_[options.serializable ? 1 : 0];
  batch.push_back({std::move(key), deadline, std::move(done)});
  if (batch.size() == kReadsPerBatch) return StartBatch(options.serializable);
  if (!timer_.is_set()) timer_.Set(0, [this] { Flush(); });
}

void LocalReads::Flush() {
  StartBatch(false);
  StartBatch(true);
}

void LocalReads::StartBatch(bool serializable) {
  std::vector<Read> reads = std::exchange(batches_[serializable ? 1 : 0], {});
  if (reads.size() <= 1) return Answer(reads, serializable, nullptr);
  const int64_t deadline = std::ranges::min_element(reads, {}, &Read::deadline)->deadline;
  const RangeOp barrier{reads.front().key, {.serializable = serializable, .count_only = true}};
  Range(caller_, barrier, deadline,
        [this, serializable, batch = std::make_shared<std::vector<Read>>(std::move(reads))](
            const Result<RangeResponse>& passed) { Answer(*batch, serializable, passed.ok() ? source_() : nullptr); });
}

// Answers the reads directly from `keys`. If `keys` is null, it sends each read as an RPC with its own deadline.
void LocalReads::Answer(std::vector<Read>& batch, bool serializable, const kvsm::Machine* keys) {
  for (Read& read : batch) {
    if (keys == nullptr) {
      internal::Get(caller_, std::move(read.key), {.serializable = serializable}, read.deadline, std::move(read.done));
      continue;
    }
    GetResponse response{.revision = keys->revision()};
    if (kvsm::VersionView found; keys->Find(read.key, kvsm::kNewest, found)) {
      response.record = Record{std::move(read.key),   std::string(found.value),
                               found.create_revision, found.mod_revision,
                               found.version,         found.lease};
    }
    read.done(std::move(response));
  }
}

}  // namespace lockstep::kv::internal
