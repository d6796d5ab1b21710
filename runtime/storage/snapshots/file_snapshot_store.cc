#include "runtime/storage/snapshots/file_snapshot_store.h"

#include <algorithm>
#include <bit>
#include <charconv>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "core/check.h"
#include "runtime/storage/snapshots/lazy_file.h"

namespace lockstep::runtime {
namespace {

constexpr std::string_view kPrefix = "snapshot-";
constexpr std::string_view kPartSuffix = ".part";
constexpr size_t kNumberDigits = 16;
// Of chunks that have come.
constexpr uint64_t kUnwrittenBytesMax = 4 << 20;

std::string NameOf(LogPosition last_included) {
  return absl::StrFormat("%s%016x-%016x", std::string(kPrefix), last_included.index, last_included.term);
}

std::optional<uint64_t> ParseNumber(std::string_view text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, 16);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

std::optional<LogPosition> ParseName(std::string_view name) {
  if (!name.starts_with(kPrefix) || name.size() != kPrefix.size() + 2 * kNumberDigits + 1) return std::nullopt;
  name.remove_prefix(kPrefix.size());
  const auto index = ParseNumber(name.substr(0, kNumberDigits));
  const auto term = ParseNumber(name.substr(kNumberDigits + 1));
  if (!index.has_value() || !term.has_value()) return std::nullopt;
  return LogPosition{*index, *term};
}

absl::Status VerifyImage(Files& files, const std::string& path) {
  const auto reader = ImageReader::Open(files, path);
  return reader.ok() ? (*reader)->Verify() : reader.status();
}

struct FoundImage {
  ImageHeader header;
  uint64_t image_bytes = 0;                            // Unless it is a checkpoint.
  std::shared_ptr<const StoredCheckpoint> checkpoint;  // Null: it is none.
};

// Sets `is_checkpoint` only for an intact header, because damage can turn an image's version into a checkpoint's.
absl::StatusOr<FoundImage> OpenImage(Files& files, const std::string& path, bool& is_checkpoint) {
  std::string begin(kImageFixedHeaderBytes, '\0');
  const auto file = files.Open(path, OpenMode::kRead);
  const auto read = file.ok() ? (*file)->Read(0, begin) : absl::StatusOr<size_t>(file.status());
  if (!read.ok()) return read.status();
  if (*read == begin.size() && ImageVersion(begin) == kCheckpointVersion) {
    begin.resize(std::max(ImageHeaderBytes(begin), begin.size()));
    is_checkpoint = (*file)->Read(0, begin).value_or(0) == begin.size() && DecodeImageHeader(begin, path).ok();
    auto checkpoint = StoredCheckpoint::Open(files, path, path);
    if (!checkpoint.ok()) return checkpoint.status();
    const ImageHeader& header = (*checkpoint)->header();
    return FoundImage{header, 0, *checkpoint};
  }
  const auto reader = ImageReader::Open(files, path);
  if (!reader.ok()) return reader.status();
  return FoundImage{(*reader)->header(), (*reader)->image_bytes(), nullptr};
}

// Removes the data files of the checkpoint `name`, but not the file that has that name itself.
absl::Status RemoveParts(Files& files, const std::string& directory, const std::string& name) {
  const auto names = files.List(directory);
  if (!names.ok()) return names.status();
  for (const std::string& other : *names) {
    if (!other.starts_with(name + ".")) continue;
    if (absl::Status status = files.Remove(absl::StrCat(directory, "/", other)); !status.ok()) return status;
  }
  return absl::OkStatus();
}

// A LazyImage opens its file at the first read, on the reader's thread.
class LazyImage final : public SnapshotSource {
 public:
  LazyImage(Files& files, std::string path) : files_(files), path_(std::move(path)) {}

  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    if (reader_ == nullptr) {
      auto reader = ImageReader::Open(files_, path_);
      if (!reader.ok()) return reader.status();
      reader_ = *std::move(reader);
    }
    return reader_->Read(bytes_wanted);
  }

 private:
  Files& files_;
  const std::string path_;
  std::unique_ptr<ImageReader> reader_;
};

// A state as the files of another state machine.
class CheckpointSource final : public SnapshotSource {
 public:
  explicit CheckpointSource(std::shared_ptr<const Checkpoint> checkpoint) : checkpoint_(std::move(checkpoint)) {}
  const Checkpoint* checkpoint() const override { return checkpoint_.get(); }
  absl::StatusOr<std::string> Read(size_t) override {
    return absl::FailedPreconditionError(
        absl::StrCat("the snapshot consists of files of the form ", checkpoint_->form(),
                     ", which this state machine cannot read: start the node once with the one that can"));
  }

 private:
  const std::shared_ptr<const Checkpoint> checkpoint_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<FileSnapshotStore>> FileSnapshotStore::Open(Files& files,
                                                                           const SnapshotStoreOptions& options) {
  if (absl::Status status = files.MakeDirectory(options.directory); !status.ok()) return status;
  std::unique_ptr<FileSnapshotStore> store(new FileSnapshotStore(files, options));
  if (absl::Status status = store->FindCurrent(UINT64_MAX); !status.ok()) return status;
  return store;
}

FileSnapshotStore::FileSnapshotStore(Files& files, SnapshotStoreOptions options)
    : files_(files),
      options_(std::move(options)),
      ahead_({[this](LogPosition last, uint64_t offset, uint32_t bytes, ChunkRead done) {
                ReadNow(last, offset, bytes, std::move(done));
              },
              [this](LogPosition last) {
                const std::shared_ptr<const File> file = FileOf(last);
                return file == nullptr ? uint64_t{0} : file->Size().value_or(0);
              }}) {}

FileSnapshotStore::~FileSnapshotStore() { lifetime_.End(); }

absl::Status FileSnapshotStore::FindCurrent(Index limit) {
  const auto names = files_.List(options_.directory);
  if (!names.ok()) return names.status();
  std::optional<LogPosition> newest;
  for (const std::string& name : *names) {
    const auto position = ParseName(name);
    if (!position.has_value() || position->index >= limit) continue;
    if (!newest.has_value() || position->index > newest->index) newest = position;
  }
  std::string parts = "/";  // What the names of the newest one's other files begin with: nothing does so.
  if (newest.has_value()) {
    bool is_checkpoint = false;
    auto found = OpenImage(files_, PathOf(*newest), is_checkpoint);
    // A list without any of its files is a leftover. The driver refuses to start if the log depends on it.
    const auto is_part = [prefix = NameOf(*newest) + "."](const std::string& name) { return name.starts_with(prefix); };
    if (is_checkpoint && absl::IsDataLoss(found.status()) && std::ranges::none_of(*names, is_part)) {
      return FindCurrent(newest->index);
    }
    if (!found.ok()) return found.status();
    const ImageHeader& header = found->header;
    if (header.cluster != options_.cluster || header.group != options_.group) {
      return absl::FailedPreconditionError(absl::StrFormat(
          "%s is of cluster %016x, group %d, but this is cluster %016x, group %d: the folder belongs to another node. "
          "If the file is left from an earlier copy, move it away, with all whose names begin with its name",
          PathOf(*newest), header.cluster, header.group, options_.cluster, options_.group));
    }
    if (header.last_included != *newest) {
      return absl::DataLossError(absl::StrCat(PathOf(*newest), " holds the snapshot of another index than its name"));
    }
    // An older snapshot is removed once the node has started, so the newest one must first prove to be intact.
    const auto is_older = [&](const std::string& name) {
      return ParseName(name).value_or(*newest).index < newest->index;
    };
    if (found->checkpoint == nullptr && std::ranges::any_of(*names, is_older)) {
      if (absl::Status status = VerifyImage(files_, PathOf(*newest)); !status.ok()) return status;
    }
    if (found->checkpoint != nullptr) {
      checkpoint_ = std::make_shared<CheckpointImage>(header, found->checkpoint);
      found->image_bytes = checkpoint_->bytes();
      parts = found->checkpoint->prefix();
    }
    found_origin_ = header.origin;
    current_ = Snapshot{*newest, header.configuration, found->image_bytes};
    // Its name may not be on the disk yet: the process that gave it may have ended before. Nothing may be built on it,
    // and no older one be removed, until it is.
    if (absl::Status status = files_.SyncDirectory(options_.directory); !status.ok()) return status;
  }
  for (const std::string& name : *names) {
    const std::string path = absl::StrCat(options_.directory, "/", name);
    const bool ours = ParseName(name.substr(0, name.find('.'))).has_value() || name.ends_with(kPartSuffix);
    if (!ours || (newest.has_value() && name == NameOf(*newest)) || path.starts_with(parts)) continue;
    const auto position = ParseName(name.substr(0, name.find('.')));
    // The newest snapshot may be another cluster's, and only Bind can tell.
    if (position.has_value()) {
      others_.emplace_back(position->index, path);
      continue;
    }
    if (absl::Status status = files_.Remove(path); !status.ok()) return status;
    removed_.push_back(name);
  }
  return absl::OkStatus();
}

absl::Status FileSnapshotStore::Bind(const std::function<uint64_t()>& origin) {
  const uint64_t own = origin();
  if (current_.has_value() && own != 0 && found_origin_ != 0 && found_origin_ != own) {
    return absl::FailedPreconditionError(absl::StrCat(
        PathOf(current_->last_included),
        " was taken in another cluster or group with the same ids. Move it away, and put this member's own snapshot "
        "back if it is missing. To use the other cluster's data, restore a backup of it"));
  }
  origin_ = origin;
  return absl::OkStatus();
}

std::string FileSnapshotStore::PathOf(LogPosition last_included) const {
  return absl::StrCat(options_.directory, "/", NameOf(last_included));
}

std::string FileSnapshotStore::PartPath(std::string_view name) const {
  return absl::StrCat(options_.directory, "/", std::string(name), std::string(kPartSuffix));
}

ImageHeader FileSnapshotStore::HeaderOf(const Snapshot& snapshot) const {
  return {options_.cluster, options_.group, snapshot.last_included, snapshot.configuration};
}

// ---- Taking --------------------------------------------------------------------------------------------

void FileSnapshotStore::Take(LogPosition last_included, const ConfigurationEntry& configuration,
                             std::unique_ptr<SnapshotSource> source, Taken done) {
  LOCKSTEP_CHECK(!taking_.has_value());
  taking_ = Taking{{last_included, configuration, 0}, std::move(source), nullptr, std::move(done)};
  OpenWriter();
}

void FileSnapshotStore::OpenWriter() {
  ImageHeader header = HeaderOf(taking_->snapshot);
  header.origin = origin_();
  auto made = std::make_shared<std::shared_ptr<ImageWriter>>();
  files_.RunInBackground(
      [&files = files_, path = PartPath("taking"), header, made] {
        auto file = files.Open(path, OpenMode::kCreate);
        if (file.ok()) *made = std::make_shared<ImageWriter>(*std::move(file), header);
        return file.status();
      },
      lifetime_.Guard([this, made](const absl::Status& status) {
        if (!status.ok()) return EndTaking(status);
        taking_->writer = std::move(*made);
        CopyPiece();
      }));
}

void FileSnapshotStore::CopyPiece() {
  if (taking_->source->Seek()) {
    if (!taking_->source->Await(lifetime_.Guard([this] { CopyPiece(); }))) CopyLater(absl::OkStatus);
    return;
  }
  auto piece = taking_->source->Read(options_.piece_bytes);
  if (!piece.ok()) return EndTaking(piece.status());
  if (piece->empty()) return FinishTaking();
  CopyLater([writer = taking_->writer, piece = *std::move(piece)] { return writer->Append(piece); });
}

// Goes on copying once `first` is done, in the background.
void FileSnapshotStore::CopyLater(std::function<absl::Status()> first) {
  files_.RunInBackground(std::move(first), lifetime_.Guard([this](const absl::Status& status) {
    if (!status.ok()) return EndTaking(status);
    CopyPiece();
  }));
}

void FileSnapshotStore::FinishTaking() {
  auto bytes = std::make_shared<uint64_t>(0);
  files_.RunInBackground(
      [&files = files_, writer = taking_->writer, bytes, from = PartPath("taking"),
       to = PathOf(taking_->snapshot.last_included), directory = options_.directory]() -> absl::Status {
        const auto finished = writer->Finish();
        if (!finished.ok()) return finished.status();
        *bytes = *finished;
        if (absl::Status status = files.Rename(from, to); !status.ok()) return status;
        return files.SyncDirectory(directory);
      },
      lifetime_.Guard([this, bytes](const absl::Status& status) {
        if (!status.ok()) return EndTaking(status);
        taking_->snapshot.bytes = *bytes;
        EndTaking(taking_->snapshot);
      }));
}

void FileSnapshotStore::EndTaking(absl::StatusOr<Snapshot> result) {
  Taken done = std::move(taking_->done);
  taking_.reset();
  if (result.ok() && current_.has_value() && current_->last_included.index > result->last_included.index) {
    RemoveLater(result->last_included);  // A newer one has been received meanwhile.
  } else if (result.ok()) {
    MakeCurrent(*result, nullptr);
  }
  done(std::move(result));
}

// Returns the snapshot that is current afterwards. A newer one stays: it may be the only copy of its state here.
Snapshot FileSnapshotStore::Offer(LogPosition last_included, const ConfigurationEntry& configuration,
                                  std::shared_ptr<const Checkpoint> checkpoint) {
  if (current_.has_value() && current_->last_included.index > last_included.index) return *current_;
  Snapshot snapshot{last_included, configuration, 0};
  const auto image = std::make_shared<CheckpointImage>(HeaderOf(snapshot), std::move(checkpoint));
  snapshot.bytes = image->bytes();
  MakeCurrent(snapshot, image);
  return snapshot;
}

std::string FileSnapshotStore::checkpoint_form() const {
  return checkpoint_ == nullptr ? std::string() : checkpoint_->checkpoint()->form();
}

// What is installed may be older than the current one: the rest of an earlier installation has failed, and the core
// knows nothing of it. Or it is the same one again: then its files have taken the others' place.
void FileSnapshotStore::MakeCurrent(const Snapshot& snapshot, std::shared_ptr<const CheckpointImage> checkpoint) {
  transfers_begun_ = 0;
  installed_ = nullptr;
  RemoveOthersBefore(snapshot.last_included.index);
  if (checkpoint != nullptr) {
    // The files of an interrupted installation of this checkpoint had the same names, so those names are now in use.
    const std::string path = PathOf(snapshot.last_included);
    std::erase_if(others_, [&path](const auto& file) { return file.second.starts_with(path); });
  }
  if (current_.has_value() && current_->last_included != snapshot.last_included) Retire();
  if (current_.has_value() && checkpoint_ != checkpoint) ahead_.Retain({});
  if (checkpoint_ != nullptr && checkpoint == nullptr) {
    // An image of the same state has durably taken the checkpoint's name.
    RunRemoval(snapshot.last_included.index,
               [&files = files_, directory = options_.directory, name = NameOf(snapshot.last_included),
                replaced = std::move(checkpoint_)]() mutable {
                 replaced.reset();
                 return RemoveParts(files, directory, name);
               });
  }
  open_.erase({snapshot.last_included.index, snapshot.last_included.term});
  current_ = snapshot;
  checkpoint_ = std::move(checkpoint);
}

void FileSnapshotStore::Retire() {
  const auto image = std::dynamic_pointer_cast<const LazyFile>(FileOf(current_->last_included));
  const LogPosition last = std::exchange(current_, std::nullopt)->last_included;
  installed_ = nullptr;
  Kept& kept = open_[{last.index, last.term}];
  if (checkpoint_ != nullptr) {
    kept = {std::exchange(checkpoint_, nullptr), true};
    return;
  }
  // Whoever is being sent it goes on reading it through the open file.
  RunRemoval(last.index, [&files = files_, path = PathOf(last), sent = std::weak_ptr(image)] {
    if (const auto file = sent.lock()) file->Open().IgnoreError();
    return files.Remove(path);
  });
}

void FileSnapshotStore::RunRemoval(Index index, std::function<absl::Status()> removal) {
  if (installing_.contains(index)) return installing_[index].push_back(std::move(removal));
  files_.RunInBackground(std::move(removal), [](const absl::Status&) {});
}

void FileSnapshotStore::RemoveOthersBefore(Index index) {
  std::erase_if(others_, [this, index](const auto& file) {
    if (file.first >= index) return false;
    RunRemoval(file.first, [&files = files_, path = file.second] { return files.Remove(path); });
    return true;
  });
}

void FileSnapshotStore::DropBefore(Index index) {
  RemoveOthersBefore(index);
  if (current_.has_value() && current_->last_included.index < index) Retire();
}

void FileSnapshotStore::RemoveLater(LogPosition last_included) {
  RunRemoval(last_included.index, [&files = files_, path = PathOf(last_included)] { return files.Remove(path); });
}

// `checkpoint` ends there, too: it may have many files of its own.
void FileSnapshotStore::RemoveLater(LogPosition last_included, std::shared_ptr<const File> checkpoint) {
  RunRemoval(last_included.index, [&files = files_, directory = options_.directory, name = NameOf(last_included),
                                   checkpoint = std::move(checkpoint)]() mutable {
    checkpoint.reset();
    const auto names = files.List(directory);
    if (!names.ok()) return names.status();
    for (const std::string& other : *names) {
      if (other != name && !other.starts_with(name + ".")) continue;
      if (absl::Status status = files.Remove(absl::StrCat(directory, "/", other)); !status.ok()) return status;
    }
    return absl::OkStatus();
  });
}

// ---- Receiving -----------------------------------------------------------------------------------------

// So that the next one is on its way while this one is written, it is told at once, as long as few wait: nobody builds
// on a chunk before Install has vouched for all of them.
void FileSnapshotStore::StoreChunk(LogPosition last_included, uint64_t offset, const Payload& chunk, Completion done) {
  if (offset == 0) {
    // The chunks of the last transfer would delay this one, and would pile up if transfers kept restarting.
    if (incoming_.has_value()) incoming_->image->Abandon();
    incoming_ = {last_included, 0, 0, std::make_shared<IncomingImage>(files_, options_.directory, "incoming"), {}};
  }
  const bool is_next = incoming_.has_value() && incoming_->last_included == last_included && incoming_->bytes == offset;
  if (!is_next || !incoming_->status.ok()) {
    const absl::Status why =
        is_next ? incoming_->status : absl::FailedPreconditionError("a chunk of a snapshot out of its turn");
    if (is_next) incoming_.reset();
    files_.RunInBackground([why] { return why; },
                           lifetime_.Guard([done = std::move(done)](const absl::Status& status) { done(status); }));
    return;
  }
  const uint64_t bytes = chunk.bytes.size();
  incoming_->bytes += bytes;
  incoming_->unwritten += bytes;
  const bool is_told = incoming_->unwritten <= kUnwrittenBytesMax;
  files_.RunInBackground(
      [image = incoming_->image, chunk] { return image->Append(chunk.bytes.view()); },
      lifetime_.Guard([this, image = incoming_->image, bytes, done = is_told ? nullptr : done](absl::Status status) {
        if (incoming_.has_value() && incoming_->image == image) {
          incoming_->unwritten -= bytes;
          if (incoming_->status.ok()) incoming_->status = status;
          if (done && !status.ok()) incoming_.reset();
        }
        if (done) done(std::move(status));
      }));
  if (is_told) done(absl::OkStatus());
}

// The background runs this after the writes of all chunks.
void FileSnapshotStore::OpenIncoming(const Snapshot& snapshot, const Opened& done) {
  auto source = std::make_shared<std::shared_ptr<SnapshotSource>>();
  files_.RunInBackground(
      [&files = files_, source, expected = HeaderOf(snapshot), path = PartPath("incoming")]() -> absl::Status {
        auto reader = ImageReader::Open(files, path);
        if (!reader.ok()) return reader.status();
        if ((*reader)->header() != expected) {
          return absl::DataLossError(absl::StrCat(path, " is not the snapshot that was announced"));
        }
        *source = *std::move(reader);
        return absl::OkStatus();
      },
      lifetime_.Guard([this, source, done](absl::Status status) {
        // A failed write explains an incomplete image.
        if (incoming_.has_value() && !incoming_->status.ok()) status = incoming_->status;
        if (!status.ok()) return done(status);
        done(std::move(*source));
      }));
}

void FileSnapshotStore::Install(const Snapshot& snapshot, Completion done) {
  const bool whole =
      incoming_.has_value() && incoming_->last_included == snapshot.last_included && incoming_->bytes == snapshot.bytes;
  std::shared_ptr<IncomingImage> image = whole ? incoming_->image : nullptr;
  incoming_.reset();
  installing_.try_emplace(snapshot.last_included.index);
  auto kept = std::make_shared<std::shared_ptr<const CheckpointImage>>();
  auto reader = std::make_shared<std::unique_ptr<ImageReader>>();
  files_.RunInBackground(
      [&files = files_, image, kept, reader, expected = HeaderOf(snapshot), path = PathOf(snapshot.last_included),
       from = PartPath("incoming")]() -> absl::Status {
        if (image == nullptr) {
          return absl::DataLossError(absl::StrCat(from, " is not the snapshot that was announced"));
        }
        auto result = image->Keep(expected, path);
        if (!result.ok()) return result.status();
        if (*result == nullptr) *reader = ImageReader::Open(files, path).value_or(nullptr);
        if (*result != nullptr) *kept = std::make_shared<CheckpointImage>(expected, *std::move(result));
        return absl::OkStatus();
      },
      lifetime_.Guard([this, snapshot, kept, reader, done = std::move(done)](const absl::Status& status) {
        if (auto held = installing_.extract(snapshot.last_included.index); !held.empty() && !status.ok()) {
          for (auto& removal : held.mapped()) RunRemoval(held.key(), std::move(removal));
        }
        if (status.ok()) MakeCurrent(snapshot, *kept);
        installed_ = std::move(*reader);
        done(status);
      }));
}

// ---- Reading -------------------------------------------------------------------------------------------

std::shared_ptr<const File> FileSnapshotStore::FileOf(LogPosition last_included) {
  const Position position{last_included.index, last_included.term};
  const bool current = current_.has_value() && current_->last_included == last_included;
  if (current && checkpoint_ != nullptr) return checkpoint_;
  if (!open_.contains(position) && current) {
    open_[position].file = std::make_shared<LazyFile>(files_, PathOf(last_included), current_->bytes);
  }
  const auto at = open_.find(position);
  return at == open_.end() ? nullptr : at->second.file;
}

void FileSnapshotStore::ReadNow(LogPosition last_included, uint64_t offset, uint32_t bytes, ChunkRead done) {
  const std::shared_ptr<const File> file = FileOf(last_included);
  const bool current = current_.has_value() && current_->last_included == last_included;
  // An image that has to be sent again may have been refused because it is damaged here. It is read whole before its
  // second, fourth and eighth transfer, and so on.
  const bool verify =
      current && offset == 0 && ++transfers_begun_ > 1 && std::has_single_bit(static_cast<uint64_t>(transfers_begun_));
  auto chunk = std::make_shared<Payload>();
  files_.RunInBackground(
      [&files = files_, verify, file, checkpoint = current ? checkpoint_ : nullptr, path = PathOf(last_included),
       offset, bytes, chunk]() -> absl::Status {
        if (file == nullptr) return absl::NotFoundError(absl::StrCat(path, " is not kept any more"));
        if (verify) {
          const absl::Status whole =
              checkpoint != nullptr ? Verify(*checkpoint->checkpoint()) : VerifyImage(files, path);
          if (absl::IsDataLoss(whole)) return whole;
        }
        std::shared_ptr<char[]> block = std::make_unique_for_overwrite<char[]>(bytes);
        const auto read = file->Read(offset, {block.get(), bytes});
        if (!read.ok()) return read.status();
        if (*read != bytes) return absl::DataLossError(absl::StrCat(path, " is shorter than it was"));
        const char* data = block.get();
        *chunk = MakePayload(SharedBytes(std::move(block), data, bytes));
        return absl::OkStatus();
      },
      lifetime_.Guard([this, last_included, current, checkpoint = std::weak_ptr(checkpoint_),
                       was_image = checkpoint_ == nullptr, chunk, done = std::move(done)](const absl::Status& status) {
        const bool is_same_form = checkpoint_ == nullptr ? was_image : checkpoint_ == checkpoint.lock();
        if (current && current_.has_value() && current_->last_included == last_included && !is_same_form) {
          done(absl::NotFoundError(absl::StrCat(PathOf(last_included), " has been replaced")));
        } else if (status.ok()) {
          done(std::move(*chunk));
        } else {
          done(status);
        }
      }));
}

void FileSnapshotStore::Retain(const std::vector<LogPosition>& in_use) {
  ahead_.Retain(in_use);
  std::erase_if(open_, [&](auto& entry) {
    const LogPosition last{entry.first.first, entry.first.second};
    if (std::find(in_use.begin(), in_use.end(), last) != in_use.end()) return false;
    if (entry.second.is_gone) RemoveLater(last, std::move(entry.second.file));
    return true;
  });
}

absl::StatusOr<std::unique_ptr<SnapshotSource>> FileSnapshotStore::OpenCurrent() {
  if (!current_.has_value()) return absl::NotFoundError(absl::StrCat(options_.directory, " holds no snapshot"));
  if (checkpoint_ != nullptr) return std::make_unique<CheckpointSource>(checkpoint_->checkpoint());
  // A restore is repeated after a full disk, and must not wait for the disk then either.
  if (installed_ != nullptr)
    return std::exchange(installed_, std::make_unique<LazyImage>(files_, PathOf(current_->last_included)));
  auto reader = ImageReader::Open(files_, PathOf(current_->last_included));
  if (!reader.ok()) return reader.status();
  return *std::move(reader);
}

}  // namespace lockstep::runtime
