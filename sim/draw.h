// Each random draw of a run belongs to a stream, which names its source, and has a time. A replay looks draws up by
// both (stream_replay.h), so a draw that changed code adds or omits does not shift the others.
#ifndef LOCKSTEP_SIM_DRAW_H_
#define LOCKSTEP_SIM_DRAW_H_

#include <cstdint>

namespace lockstep::sim {

// Traces store these numbers.
enum class StreamKind : uint8_t { kRun, kNemesis, kOperator, kClient, kServer, kEntropy, kDisk, kLink };

struct DrawStream {
  StreamKind kind = StreamKind::kRun;
  // The decisions whether a fault strikes are a stream of their own. This is that Fault plus one, or 0.
  uint8_t fault = 0;
  uint16_t id = 0;  // This tells the sources of one kind apart.

  static DrawStream Unpack(uint32_t number) {
    return {static_cast<StreamKind>(number & 0xf), static_cast<uint8_t>(number >> 4),
            static_cast<uint16_t>(number >> 12)};
  }
  uint32_t Pack() const { return static_cast<uint32_t>(kind) | uint32_t{fault} << 4 | uint32_t{id} << 12; }

  friend bool operator==(const DrawStream&, const DrawStream&) = default;
};

struct DrawLabel {
  DrawStream stream;
  int64_t time_micros = 0;

  friend bool operator==(const DrawLabel&, const DrawLabel&) = default;
};

struct LabelledDraw {
  DrawLabel label;
  uint64_t bound = 0;
  uint64_t value = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_DRAW_H_
