// This file keeps a forked child from holding on to its parent's directory locks, ports and connections. O_CLOEXEC
// does that only for a child that calls exec.
#ifndef LOCKSTEP_RUNTIME_DESCRIPTORS_FORKS_H_
#define LOCKSTEP_RUNTIME_DESCRIPTORS_FORKS_H_

namespace lockstep::runtime {

// Makes every later child of this process see /dev/null in place of `fd`. Returns `fd`, and ignores a negative one.
int HideFromChildren(int fd);

// Undoes HideFromChildren, and must be called before `fd` is closed. It also releases the descriptor's lock or port,
// which a child that has not been scheduled yet would still hold. It ignores a descriptor that is not hidden.
void ReleaseHidden(int fd);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DESCRIPTORS_FORKS_H_
