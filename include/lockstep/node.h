// Lockstep::node replicates your state machine, using the local disk and the network. It needs Abseil, OpenSSL and the
// protobuf library.
//
//     lockstep::NodeOptions options;                                      // who this node is, and where the others are
//     auto node = lockstep::NodeThread::Start(options, machine, nullptr);  // `machine` is your own StateMachine
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_NODE_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_NODE_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "runtime/driver/answer.h"
#include "runtime/machine/epoch.h"
#include "runtime/machine/sessions.h"
#include "runtime/node/node_thread.h"
#include "runtime/snapshot_source.h"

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
using runtime::NodeOptions;
using runtime::NodeStatus;
using runtime::NodeThread;
using runtime::RaiseFileLimit;
using runtime::ReadToEnd;
using runtime::RestoreBackup;
using runtime::SessionMachine;
using runtime::SnapshotSource;
using runtime::StateMachine;
using runtime::TextSource;
using runtime::TlsFiles;

// A node's answer converts to Answer, and also has the entry's index and the known leader.
using NodeAnswer = runtime::Answer;

}  // namespace lockstep

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_NODE_H_
