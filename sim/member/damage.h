// Damage is a change to a stopped member's data directory, which the operator can undo.
#ifndef LOCKSTEP_SIM_MEMBER_DAMAGE_H_
#define LOCKSTEP_SIM_MEMBER_DAMAGE_H_

#include <optional>
#include <string>

#include "runtime/memory/memory_files.h"
#include "sim/faults.h"
#include "sim/member/context.h"

namespace lockstep::sim::member {

class Damage {
 public:
  // Each of these changes `disk`, and returns nothing if the directory has no suitable file.
  static std::optional<Damage> RemoveFile(Context& context, runtime::MemoryDisk& disk);
  static std::optional<Damage> TruncateFile(Context& context, runtime::MemoryDisk& disk);
  // Picks one of member.json, member/ and keys/ at random, and overwrites it on `disk` with the same path from
  // `foreign`, which is the disk of a member of another cluster.
  static std::optional<Damage> MixIn(Context& context, runtime::MemoryDisk& disk, const runtime::MemoryDisk& foreign);
  // Copies any file or directory from `peer`, the disk of another member of the same cluster.
  static Damage TakeFromPeer(Context& context, runtime::MemoryDisk& disk, const runtime::MemoryDisk& peer);

  // Puts the original files back.
  void Undo(runtime::MemoryDisk& disk) const;

  Fault fault() const { return fault_; }
  // Returns false if a member may start despite the damage, provided that it then keeps every guarantee.
  bool must_be_refused() const { return must_be_refused_; }
  std::string description() const { return std::string(ToString(fault_)) + " " + path_; }

 private:
  Damage(Fault fault, std::string path, const runtime::MemoryDisk& disk);
  static Damage Replace(const std::string& path, runtime::MemoryDisk& disk, const runtime::MemoryDisk& source);

  Fault fault_;
  bool must_be_refused_ = false;
  std::string path_;
  runtime::MemoryDisk original_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_DAMAGE_H_
