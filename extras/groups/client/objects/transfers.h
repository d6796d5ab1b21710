// These functions run the operations of an ObjectCaller that take more than one request. A transfer is owned by its
// pending callbacks. The arguments have been validated, and object_caller.h describes the behaviour.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_TRANSFERS_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_TRANSFERS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "extras/groups/client/objects/object_caller.h"

namespace lockstep::client {

namespace format = runtime::objects;

// A Target names the object of a transfer, and holds the channel and the options for reaching it.
struct Target {
  std::shared_ptr<ObjectChannel> channel;
  ObjectClientOptions options;
  uint64_t group = 0;
  std::string key;

  void Call(ObjectChannel::Route route, std::string request, std::function<void(Answer)> done) const {
    channel->Call(group, route, std::move(request), options.request_timeout_micros, std::move(done));
  }
};

// Puts an object that fits into one command.
void PutSmall(const Target& target, std::string_view bytes, ObjectProgress progress, ObjectCaller::WriteDone done);
void StartUpload(Target target, ObjectCaller::Source source, ObjectProgress progress, ObjectCaller::WriteDone done);
void StartDownload(Target target, const ObjectRange& range, ObjectCaller::Sink sink, ObjectProgress progress,
                   ObjectCaller::InfoDone done);

}  // namespace lockstep::client

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_OBJECTS_TRANSFERS_H_
