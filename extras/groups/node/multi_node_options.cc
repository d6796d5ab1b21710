// This file checks MultiNodeOptions.
#include <filesystem>
#include <system_error>

#include "extras/groups/host/component_options.h"
#include "extras/groups/host/placement/placement.h"
#include "extras/groups/node/multi_node.h"
#include "runtime/node/addresses.h"

namespace lockstep::runtime {

absl::Status ValidateMultiNodeOptions(const MultiNodeOptions& options) {
  constexpr uint64_t kRecordingBytesMin = 1 << 20;
  const auto invalid = [](const std::string& what) { return absl::InvalidArgumentError("node options: " + what); };
  if (absl::Status status = ValidateGroupSetOptions(options); !status.ok()) return status;
  if (absl::Status status = ValidatePlacementOptions(options.placement); !status.ok()) return status;
  if (options.directory.empty()) return invalid("`directory` is empty");
  std::error_code error;
  if (options.directory == options.data_directory ||
      std::filesystem::equivalent(options.directory, options.data_directory, error)) {
    return invalid("`data_directory` is the same as `directory`: leave it empty");
  }
  if (options.recording_bytes != 0 && options.recording_bytes < kRecordingBytesMin) {
    return invalid("`recording_bytes` must be 0, or at least 1 MiB");
  }
  for (const std::string& name : options.admin.administrators) {
    if (!options.tls.has_value()) return invalid("`admin.administrators` needs `tls`");
    if (name.empty()) return invalid("`admin.administrators` has an empty name");
  }
  return CheckAddresses(options);
}

}  // namespace lockstep::runtime
