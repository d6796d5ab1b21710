#include "kvsm/encoded.h"

#include <algorithm>

#include "kvsm/fields.h"

namespace lockstep::kvsm {
namespace {

size_t BytesField(std::string_view value) { return value.empty() ? 0 : 1 + VarintBytes(value.size()) + value.size(); }
size_t NumberField(int64_t value) { return value == 0 ? 0 : 1 + VarintBytes(static_cast<uint64_t>(value)); }

void AppendBytes(std::string& to, int number, std::string_view value) {
  if (value.empty()) return;
  AppendFieldHead(to, number, value.size());
  to.append(value);
}

void AppendNumberTo(std::string& to, int number, int64_t value) {
  AppendNumberField(to, number, static_cast<uint64_t>(value));
}

}  // namespace

size_t KeyValueBytes(const VersionView& version) {
  return BytesField(version.key) + NumberField(version.create_revision) + NumberField(version.mod_revision) +
         NumberField(version.version) + BytesField(version.value) + NumberField(version.lease);
}

void AppendKeyValue(std::string& to, const VersionView& version) {
  AppendBytes(to, 1, version.key);
  AppendNumberTo(to, 2, version.create_revision);
  AppendNumberTo(to, 3, version.mod_revision);
  AppendNumberTo(to, 4, version.version);
  AppendBytes(to, 5, version.value);
  AppendNumberTo(to, 6, version.lease);
}

void Encoded::Seal() {
  // Budgets count sizes, and a string that has grown can take twice its size.
  if (last_.capacity() - last_.size() > std::max(last_.size(), kPieceBytes) / 8) last_.shrink_to_fit();
  sealed_bytes_ += last_.size();
  sealed_.push_back(std::exchange(last_, {}));
}

void Encoded::Append(Encoded other) {
  if (other.size() < piece_bytes_) {
    other.AppendTo(End());
    return;
  }
  Seal();
  for (std::string& piece : other.sealed_) sealed_.push_back(std::move(piece));
  sealed_bytes_ += other.sealed_bytes_;
  last_ = std::move(other.last_);
}

void Encoded::AppendField(int number, Encoded value) {
  AppendFieldHead(End(), number, value.size());
  Append(std::move(value));
}

void Encoded::AppendField(int number, std::string_view value) {
  std::string& end = End();
  AppendFieldHead(end, number, value.size());
  end.append(value);
}

void Encoded::AppendNumber(int number, int64_t value) { AppendNumberTo(End(), number, value); }

void Encoded::AppendKeyValue(int number, const VersionView& version) {
  std::string& end = End();
  AppendFieldHead(end, number, KeyValueBytes(version));
  kvsm::AppendKeyValue(end, version);
}

void Encoded::AppendHeader(Revision revision) {
  std::string header;
  AppendNumberTo(header, 3, revision);
  AppendField(1, header);
}

void Encoded::AppendTo(std::string& to) const {
  to.reserve(to.size() + size());
  for (const std::string& piece : sealed_) to += piece;
  to += last_;
}

Encoded Encoded::Release() {
  Encoded empty;
  empty.piece_bytes_ = piece_bytes_;
  return std::exchange(*this, std::move(empty));
}

std::vector<std::string> Encoded::Take() {
  if (!last_.empty()) Seal();
  sealed_bytes_ = 0;
  return std::exchange(sealed_, {});
}

}  // namespace lockstep::kvsm
