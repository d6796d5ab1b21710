// The rules of the source tree that a compiler does not enforce.
//
// Each rule is a function of the tree and appends one line per violation,
// `path:line: what is wrong; what to do`. The rules keep the walls between folders
// (who may include whom), the purity of what must be deterministic, and the shape of
// the tree. What clang-format or a warning can say is left to them.

#ifndef LOCKSTEP_TESTS_PROJECT_TIDY_RULES_H_
#define LOCKSTEP_TESTS_PROJECT_TIDY_RULES_H_

#include <string>
#include <vector>

#include "tests/project/tidy/source_tree.h"

namespace lockstep::tidy {

using SourceTree = std::vector<SourceFile>;
using Violations = std::vector<std::string>;

// Each folder includes only the folders, libraries and system headers it may. An include
// names a path from the root of the project, or a library this table knows.
void CheckIncludes(const SourceTree& tree, Violations& violations);

// Each directory includes only those before it in one list. A unit test may also include the rest of its top-level
// directory, and an integration test anything.
void CheckOrder(const SourceTree& tree, Violations& violations);

// Words that would make a deterministic folder depend on time, chance, threads or hash
// order do not appear in its code. Tests and benchmarks are free.
void CheckPurity(const SourceTree& tree, Violations& violations);

// cli/ and sim/shrink name no stack of the simulator. Tests, main functions and the list in cli/stacks are exempt.
void CheckStackQuestions(const SourceTree& tree, Violations& violations);

// No conditional compilation: the code that is tested is the code that runs. A header has
// one guard, named after its path.
void CheckPreprocessor(const SourceTree& tree, Violations& violations);

// No marker of unfinished work and no path of somebody's machine, in any language.
void CheckText(const SourceTree& tree, Violations& violations);

inline constexpr int kReadmesMax = 60;

// The tree has at most kReadmesMax files named README.md: one for each part or subsystem, not for each folder.
void CheckReadmeCount(const SourceTree& tree, Violations& violations);

// No two headers define a class of the same qualified name. The linker would silently mix their functions.
void CheckClassNames(const SourceTree& tree, Violations& violations);

// All of the above.
Violations CheckAll(const SourceTree& tree);

}  // namespace lockstep::tidy

#endif  // LOCKSTEP_TESTS_PROJECT_TIDY_RULES_H_
