// These optional interfaces let a connection (network.h) close one direction at a time.
#ifndef LOCKSTEP_RUNTIME_HALF_CLOSE_H_
#define LOCKSTEP_RUNTIME_HALF_CLOSE_H_

namespace lockstep::runtime {

// A ConnectionHandler that also implements this interface keeps its connection, and thus its buffers, after the other
// side has closed its sending half. For any other handler, that ends the connection.
class HalfCloseHandler {
 public:
  virtual ~HalfCloseHandler() = default;
  // Called once, after the last byte of input. The owner must close the connection when it has sent its output.
  virtual void OnInputEnded() = 0;
};

// A Connection that also implements this interface can close its sending half. Nothing may be written afterwards.
class HalfClosable {
 public:
  virtual ~HalfClosable() = default;
  virtual void EndOutput() = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_HALF_CLOSE_H_
