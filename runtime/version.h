// This header names the release of Lockstep, as the programs print it and as traces and packages record it.
#ifndef LOCKSTEP_RUNTIME_VERSION_H_
#define LOCKSTEP_RUNTIME_VERSION_H_

namespace lockstep::runtime {

inline constexpr char kVersion[] = "0.5.0";

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_VERSION_H_
