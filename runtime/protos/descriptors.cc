#include "runtime/protos/descriptors.h"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/descriptor_database.h>
#include <google/protobuf/generated_message_util.h>

#include <cstdint>
#include <list>
#include <map>

#include "absl/strings/str_cat.h"
#include "core/check.h"

namespace lockstep::runtime {
namespace {

using google::protobuf::FileDescriptorProto;
using google::protobuf::internal::DescriptorTable;

constexpr std::string_view kPrefixStart = "lockstep_";

struct RenamedFile {
  std::string name;
  std::string descriptor;
};

struct Registry {
  google::protobuf::EncodedDescriptorDatabase originals;
  std::list<RenamedFile> renamed;
};

// The registry is never destroyed, because protobuf's global pool points into it even after a plugin is unloaded.
Registry& TheRegistry() {
  static auto* const registry = new Registry;
  return *registry;
}

// Prefixes maps the declared name of a file to its prefix.
using Prefixes = std::map<std::string, std::string>;

// Requires: `type` has the form ".package.Name".
void RenameType(const Prefixes& prefixes, std::string& type) {
  std::string file;
  LOCKSTEP_CHECK(TheRegistry().originals.FindNameOfFileContainingSymbol(type.substr(1), &file));
  type = absl::StrCat(".", prefixes.at(file), type);
}

void RenameFieldTypes(const Prefixes& prefixes, google::protobuf::DescriptorProto& message) {
  for (auto& nested : *message.mutable_nested_type()) RenameFieldTypes(prefixes, nested);
  for (auto& field : *message.mutable_field()) {
    if (field.has_type_name()) RenameType(prefixes, *field.mutable_type_name());
  }
}

void RenameFile(const Prefixes& prefixes, FileDescriptorProto& file) {
  const std::string& prefix = prefixes.at(file.name());
  file.set_name(absl::StrCat(prefix, "/", file.name()));
  file.set_package(absl::StrCat(prefix, ".", file.package()));
  for (std::string& name : *file.mutable_dependency()) name = absl::StrCat(prefixes.at(name), "/", name);
  for (auto& message : *file.mutable_message_type()) RenameFieldTypes(prefixes, message);
  for (auto& service : *file.mutable_service()) {
    for (auto& method : *service.mutable_method()) {
      RenameType(prefixes, *method.mutable_input_type());
      RenameType(prefixes, *method.mutable_output_type());
    }
  }
}

}  // namespace

const google::protobuf::DescriptorPool& WirePool() {
  static const auto* const pool = new google::protobuf::DescriptorPool(&TheRegistry().originals);
  return *pool;
}

std::string WireName(std::string_view full_name) {
  if (full_name.starts_with(kPrefixStart)) full_name.remove_prefix(full_name.find('.') + 1);
  return std::string(full_name);
}

const DescriptorTable* WithUniqueNames(DescriptorTable* table) {
  if (std::string_view(table->filename).starts_with(kPrefixStart)) return table;
  // In a statically linked program, protobuf's own initializers may not have run yet.
  google::protobuf::internal::InitProtobufDefaults();
  Registry& registry = TheRegistry();
  // Plugins share the registry of a host that exports its symbols, so the file may be there already.
  if (FileDescriptorProto known; !registry.originals.FindFileByName(table->filename, &known)) {
    LOCKSTEP_CHECK(registry.originals.AddCopy(table->descriptor, table->size));
  }

  // The address of memory that is never freed is unique among all copies of Lockstep in the process.
  RenamedFile& renamed = registry.renamed.emplace_back();
  Prefixes prefixes;
  prefixes[table->filename] = absl::StrCat(std::string(kPrefixStart), reinterpret_cast<uintptr_t>(&renamed));
  for (int i = 0; i < table->num_deps; ++i) {
    // Lockstep's files import only each other, so every table is mutable.
    const std::string name = WithUniqueNames(const_cast<DescriptorTable*>(table->deps[i]))->filename;
    const size_t slash = name.find('/');
    prefixes[name.substr(slash + 1)] = name.substr(0, slash);
  }

  FileDescriptorProto file;
  LOCKSTEP_CHECK(file.ParseFromArray(table->descriptor, table->size));
  RenameFile(prefixes, file);
  renamed = {file.name(), file.SerializeAsString()};
  table->filename = renamed.name.c_str();
  table->descriptor = renamed.descriptor.data();
  table->size = static_cast<int>(renamed.descriptor.size());
  return table;
}

}  // namespace lockstep::runtime
