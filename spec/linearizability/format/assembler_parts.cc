// This part of Assembler keeps the processes of several logs apart, each of which may number its own from 0.

#include <string>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/assembler.h"

namespace lockstep::linearizability::format {

void Assembler::BeginPart() {
  if (events_ != part_begin_) ++part_;
  part_begin_ = events_;
}

void Assembler::SeparateProcess(Event* event) {
  const std::string name = ProcessName(*event);
  const auto [entry, is_new] = aliases_.try_emplace(name);
  auto& [part, alias] = entry->second;
  const bool is_in_first = event->process_name.empty()
                               ? first_processes_.contains(event->process)
                               : named_.contains(name) && first_processes_.contains(named_.at(name));
  if (part != part_ && (!is_new || is_in_first) && (event->type == Event::Type::kInvoke || !has_invocations_)) {
    alias = absl::StrCat(name, "/", part_);
    splits_clients_ = true;
  }
  part = part_;
  if (!alias.empty()) event->process_name = alias;
}

}  // namespace lockstep::linearizability::format
