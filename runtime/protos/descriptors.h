// These functions keep Lockstep's protobuf descriptors apart from all others in the process; see README.md.
#ifndef LOCKSTEP_RUNTIME_PROTOS_DESCRIPTORS_H_
#define LOCKSTEP_RUNTIME_PROTOS_DESCRIPTORS_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/generated_message_reflection.h>

#include <string>
#include <string_view>

namespace lockstep::runtime {

// Returns the descriptors of Lockstep's linked .proto files, under the names that those files declare. The pool has
// no generated classes, so use a DynamicMessageFactory with it.
const google::protobuf::DescriptorPool& WirePool();

// Converts the full name of a generated message, service or method to the name that its .proto file declares.
std::string WireName(std::string_view full_name);

// Adds a generated file and its imports to WirePool, gives their names unique prefixes, and returns `table`. Only
// generated code calls this function, while it is being loaded.
const google::protobuf::internal::DescriptorTable* WithUniqueNames(google::protobuf::internal::DescriptorTable* table);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PROTOS_DESCRIPTORS_H_
