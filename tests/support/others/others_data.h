// These functions locate third-party test inputs. See README.md.
#ifndef LOCKSTEP_TESTS_SUPPORT_OTHERS_OTHERS_DATA_H_
#define LOCKSTEP_TESTS_SUPPORT_OTHERS_OTHERS_DATA_H_

#include <filesystem>
#include <string>

namespace lockstep::others {

// Returns the directory of a data set, with a trailing slash.
inline std::string FolderOf(const std::string& set) { return "../others_data/" + set + "/"; }

// Returns true if the data set is available on this machine.
inline bool IsHere(const std::string& set) { return std::filesystem::exists(FolderOf(set)); }

// A test prints this message when it is skipped because its data set is missing.
inline constexpr char kNotHere[] =
    "a third-party test input is missing; tests/support/others/README.md says how to obtain it";

}  // namespace lockstep::others

#endif  // LOCKSTEP_TESTS_SUPPORT_OTHERS_OTHERS_DATA_H_
