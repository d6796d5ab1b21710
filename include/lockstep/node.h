// Lockstep::node replicates your state machine, using the local disk and the network. It needs Abseil, OpenSSL and the
// protobuf library.
//
//     lockstep::NodeOptions options;                                      // who this node is, and where the others are
//     auto node = lockstep::NodeThread::Start(options, machine, nullptr);  // `machine` is your own StateMachine
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_NODE_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_NODE_H_

static_assert(__cplusplus >= 202002L, "Lockstep needs C++20: compile with -std=c++20");

#include "runtime/driver/answer.h"
#include "runtime/machine/epoch.h"
#include "runtime/machine/sessions.h"
#include "runtime/machine/text_source.h"
#include "runtime/node/node_thread.h"
#include "runtime/posix/open_files.h"

namespace lockstep {

// These aliases let a program use only the `lockstep` namespace. Answer, Outcome and ReadLevel are already in it.
using runtime::Command;
using runtime::CommandEncoding;
using runtime::DurableMachine;
using runtime::EpochOf;
using runtime::EventLoop;
using runtime::FormerCluster;
using runtime::LogSeverity;
using runtime::LogToStandardError;
using runtime::NameOfEntry;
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

// A node's answer converts to Answer, and also has the entry's index and the known leader.
using NodeAnswer = runtime::Answer;

// By default, this struct runs the state machine on its own thread, so that it never delays votes and heartbeats.
// Callbacks, observers and `NodeThread::Run` must therefore use Read instead of accessing the state machine directly.
// If your code needs direct access, set `driver.machine_thread` to false, which is the default in the base struct.
// Everything then runs on the node's thread.
struct NodeOptions : runtime::NodeOptions {
  NodeOptions() {
    driver.machine_thread = true;
    // Large batches are safe here: applying one delays only queries, not votes or heartbeats.
    driver.apply_commands_max = 8192;
    state_check_micros = 600'000'000;
    log = LogToStandardError;
  }
};

}  // namespace lockstep

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_NODE_H_
