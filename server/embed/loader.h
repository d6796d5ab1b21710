// This file tells whether the dynamic loader is running the calling code.
#ifndef LOCKSTEP_SERVER_EMBED_LOADER_H_
#define LOCKSTEP_SERVER_EMBED_LOADER_H_

namespace lockstep::kv::internal {

// Returns true if `dlopen` has called this thread's code, as it does for the initializers of a plugin. It then holds a
// lock that any other thread needs for its first thread-local variable with a destructor.
bool IsInsideDlopen();

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_LOADER_H_
