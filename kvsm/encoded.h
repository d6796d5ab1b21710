// Encoded holds an encoded protobuf message that may be long. It stores the message in chunks, so that no single
// operation moves or copies much data.
#ifndef LOCKSTEP_KVSM_ENCODED_H_
#define LOCKSTEP_KVSM_ENCODED_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/engine.h"

namespace lockstep::kvsm {

// These functions compute the encoded size of an mvccpb.KeyValue, and append its encoding.
size_t KeyValueBytes(const VersionView& version);
void AppendKeyValue(std::string& to, const VersionView& version);

// Pass this value as the size limit of a response that may have any size.
inline constexpr size_t kUnlimitedBytes = SIZE_MAX;

class Encoded {
 public:
  static constexpr size_t kPieceBytes = 64 << 10;

  Encoded() = default;
  // Creates an empty message with chunks of kPieceBytes. In tests and the simulator, `work` makes the chunks smaller.
  explicit Encoded(const Work& work) : piece_bytes_(work.Threshold(kPieceBytes)) {}
  size_t piece_bytes() const { return piece_bytes_; }

  // Returns the buffer to which the next field must be appended.
  std::string& End() {
    if (last_.size() >= piece_bytes_) Seal();
    return last_;
  }
  void Append(Encoded other);
  // Appends a message or bytes field.
  void AppendField(int number, Encoded value);
  void AppendField(int number, std::string_view value);
  // Appends a varint field, unless `value` is 0.
  void AppendNumber(int number, int64_t value);
  // Appends an mvccpb.KeyValue field.
  void AppendKeyValue(int number, const VersionView& version);
  // Appends a response header that holds `revision`. The header is field 1 of every response within a transaction.
  void AppendHeader(Revision revision);

  // Removes the last `bytes` bytes. Requires: they were added by one call of AppendKeyValue.
  void RemoveSuffix(size_t bytes) { last_.resize(last_.size() - bytes); }

  size_t size() const { return sealed_bytes_ + last_.size(); }
  void AppendTo(std::string& to) const;
  std::vector<std::string> Take();
  // Returns the message and leaves this one empty.
  Encoded Release();

 private:
  void Seal();

  size_t piece_bytes_ = kPieceBytes;
  std::vector<std::string> sealed_;
  size_t sealed_bytes_ = 0;
  std::string last_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_ENCODED_H_
