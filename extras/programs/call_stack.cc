#include "extras/programs/call_stack.h"

#include <cxxabi.h>
#include <dlfcn.h>
#include <elf.h>
#include <execinfo.h>
#include <link.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/shell_word.h"
#include "extras/programs/lanes.h"
#include "extras/programs/real_calls.h"

namespace lockstep::sim::app {
namespace {

constexpr const char* kOwnProgram = "/proc/self/exe";

// ProgramSymbols reads the program's symbol table. Abseil's symbolizer drops template arguments, and with them the only
// name that an inlined lambda has.
class ProgramSymbols {
 public:
  ProgramSymbols() {
    const std::vector<Elf64_Ehdr> header = Read<Elf64_Ehdr>(0, 1);
    if (header.empty()) return;
    const std::vector<Elf64_Shdr> sections = Read<Elf64_Shdr>(header[0].e_shoff, header[0].e_shnum);
    const auto table = std::ranges::find(sections, Elf64_Word{SHT_SYMTAB}, &Elf64_Shdr::sh_type);
    if (table == sections.end() || table->sh_link >= sections.size()) return;
    symbols_ = Read<Elf64_Sym>(table->sh_offset, table->sh_size / sizeof(Elf64_Sym));
    names_offset_ = sections[table->sh_link].sh_offset;
  }

  // Returns the mangled name of the function at `address` of the file, or an empty string.
  std::string NameAt(uint64_t address) {
    const auto symbol = std::ranges::find_if(symbols_, [address](const Elf64_Sym& each) {
      return ELF64_ST_TYPE(each.st_info) == STT_FUNC && address - each.st_value < each.st_size;
    });
    std::string name;
    if (symbol != symbols_.end())
      std::getline(file_.seekg(static_cast<std::streamoff>(names_offset_ + symbol->st_name)), name, '\0');
    return name;
  }

 private:
  template <typename T>
  std::vector<T> Read(uint64_t offset, size_t count) {
    std::vector<T> items(count);
    file_.seekg(static_cast<std::streamoff>(offset));
    file_.read(reinterpret_cast<char*>(items.data()), static_cast<std::streamsize>(count * sizeof(T)));
    return file_.good() ? items : std::vector<T>();
  }

  std::ifstream file_{kOwnProgram, std::ios::binary};
  std::vector<Elf64_Sym> symbols_;
  uint64_t names_offset_ = 0;
};

// Returns a function's name without parameters and template arguments. A std::function gets the name of its target.
std::string ShortFunctionName(const std::string& mangled) {
  const std::unique_ptr<char, void (*)(void*)> demangled(
      mangled.starts_with("_Z") ? abi::__cxa_demangle(mangled.c_str(), nullptr, nullptr, nullptr) : nullptr, std::free);
  const std::string full =
      absl::StrReplaceAll(demangled == nullptr ? mangled : demangled.get(), {{"(anonymous namespace)::", ""}});
  bool is_wrapper = full.starts_with("std::_Function_handler<");
  std::string name;
  int depth = 0;
  for (const char c : full) {
    if (name.ends_with("operator") || name.ends_with("operator(") || name.ends_with("operator<") ||
        name.ends_with("operator-") || name.ends_with("operator>")) {
      name += c;
    } else if (c == '<' || c == '(') {
      ++depth;
    } else if (c == '>' || c == ')') {
      if (--depth < 0) break;
    } else if (is_wrapper && depth == 1 && c == ',') {
      is_wrapper = false;
      depth = 0;
      name.clear();
    } else if (depth == 0 && (c != ' ' || !name.empty())) {
      name += c;
    }
  }
  return name.substr(0, name.find(" [clone "));
}

bool IsPlumbing(const std::string& name) {
  return absl::StrContains(name, "lockstep::sim::app::") || absl::StrContains(name, "std::__invoke") ||
         name.starts_with("lockstep::sim::Fiber::");
}

}  // namespace

CallStack CallStack::Capture() {
  // The unwinder may lock a recursive mutex.
  const absl::Cleanup restore = [listener = SetRealCallListener(nullptr)] { SetRealCallListener(listener); };
  CallStack stack;
  backtrace(stack.frames.data(), static_cast<int>(stack.frames.size()));
  return stack;
}

std::string DescribeStacks(const std::vector<TitledStack>& stacks) {
  constexpr size_t kBytesMax = 60'000;
  const absl::Cleanup restore = [listener = SetRealCallListener(nullptr)] { SetRealCallListener(listener); };
  ProgramSymbols symbols;
  std::string text;
  for (const auto& [title, stack] : stacks) {
    if (text.size() > kBytesMax) {
      text += "The stacks of further threads are left out.\n";
      break;
    }
    absl::StrAppend(&text, title, "\n");
    for (void* const frame : stack.frames) {
      if (frame == nullptr) break;
      // A return address may lie past the end of the calling function.
      const char* const call = static_cast<const char*>(frame) - 1;
      Dl_info info{};
      link_map* object = nullptr;
      if (dladdr1(call, &info, reinterpret_cast<void**>(&object), RTLD_DL_LINKMAP) == 0) continue;
      const bool is_in_program = *object->l_name == '\0';
      const uint64_t address = reinterpret_cast<uintptr_t>(call) - object->l_addr;
      const std::string name = ShortFunctionName(is_in_program               ? symbols.NameAt(address)
                                                 : info.dli_sname != nullptr ? info.dli_sname
                                                                             : "");
      if (name.starts_with("lockstep::sim::app::FiberThreads::Run") || name.starts_with("lockstep::sim::Fiber::"))
        break;
      if (IsPlumbing(name)) continue;
      absl::StrAppend(&text, "  0x", absl::Hex(address), " ", Readable(name, 200), is_in_program ? "" : " in ",
                      Readable(object->l_name, 200), "\n");
    }
  }
  std::error_code error;
  return absl::StrCat(text, "For source lines, build with -g and run: addr2line -Cfipe ",
                      ShellWord(std::filesystem::read_symlink(kOwnProgram, error).string()), " ADDRESS...\n");
}

}  // namespace lockstep::sim::app
