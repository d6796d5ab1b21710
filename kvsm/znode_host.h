// ZnodeHost keeps the znodes of a Machine.
#ifndef LOCKSTEP_KVSM_ZNODE_HOST_H_
#define LOCKSTEP_KVSM_ZNODE_HOST_H_

namespace lockstep::kvsm {

class ZnodeHost {};
class ZnodeLoader {};
class ZnodeReader {};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_ZNODE_HOST_H_
