// Lockstep::node: a replicated state machine of one's own, on this machine's disk and network. Needs Abseil, OpenSSL
// and protobuf's library.
//
//     lockstep::NodeOptions options;                                      // who this node is, and where the others are
//     auto node = lockstep::NodeThread::Start(options, machine, nullptr);  // `machine` is your own StateMachine
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_NODE_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_NODE_H_

static_assert(__cplusplus >= 202002L, "Lockstep needs C++20: compile with -std=c++20");

#include "runtime/machine/sessions.h"
#include "runtime/machine/text_source.h"
#include "runtime/node/node_thread.h"
#include "runtime/posix/open_files.h"

namespace lockstep {

// A program needs only the names in this namespace. Answer, Outcome and ReadLevel are declared in it.
using runtime::Command;
using runtime::CommandEncoding;
using runtime::FormerCluster;
using runtime::LogSeverity;
using runtime::LogToStandardError;
using runtime::Node;
using runtime::NodeObserver;
using runtime::NodeStatus;
using runtime::NodeThread;
using runtime::RaiseFileLimit;
using runtime::ReadToEnd;
using runtime::RestoreBackup;
using runtime::SessionMachine;
using runtime::SharedBytes;
using runtime::SnapshotSource;
using runtime::StateMachine;
using runtime::TextSource;
using runtime::TlsFiles;

// The state machine has a thread of its own, so that nothing that it does keeps votes and heartbeats waiting. So
// answers, notifications and `NodeThread::Run` may not touch it: ask it (Read). Where they do, `driver.machine_thread`
// is to be false, as it is in runtime::NodeOptions: then all of them share the node's thread.
struct NodeOptions : runtime::NodeOptions {
  NodeOptions() {
    driver.machine_thread = true;
    driver.apply_commands_max = 8192;  // Only questions wait for them.
    state_check_micros = 600'000'000;
    log = LogToStandardError;
  }
};

}  // namespace lockstep

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_NODE_H_
