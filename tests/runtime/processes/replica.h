// A node of a replicated map as a program, asked over standard input and output.
//
//   NUMBER FOLDER ELECTION_MICROS SNAPSHOT_BYTES APPEND_ENTRIES_MAX LISTEN ADDRESS1 ADDRESS2 ADDRESS3
//
// Each line is a question, `ID WORD ARGUMENTS`; each answer a line `ID ok|no|maybe TEXT`, in any order: it happened, it
// did not and will not, it may have. News are lines of id 0. It listens at LISTEN and announces its own ADDRESS. A
// member that has taken the place of one whose disk was lost is "ADDRESS#INCARNATION"; it joins, and founds nothing.
//   put KEY VALUE           the value before           session MILLIS     a new session's number
//   get KEY                 the value, linearizable    sput SESSION SEQUENCE FIRST_OPEN KEY VALUE
//   lease KEY, stale KEY    the same, read so          status             how the node is
//   load WINDOW BYTES SECONDS                          proposes that much here, and says how fast it went
//   snapshot                                           takes one
//   hang MILLIS                                        its disk makes nothing durable for so long
//   replace NUMBER INCARNATION                         has the member of this incarnation replaced by the next one, as soon
//                                                      as it leads
//   replaced                                           another node has done that
//   reach NUMBER INCARNATION ADDRESS                   where that member is
//
// The programs of this folder become one when their first argument is "replica".
#ifndef LOCKSTEP_TESTS_RUNTIME_PROCESSES_REPLICA_H_
#define LOCKSTEP_TESTS_RUNTIME_PROCESSES_REPLICA_H_

namespace lockstep::tests {

// Runs until standard input ends; the arguments are those above. Returns the exit status.
int RunReplica(int argc, char** argv);

}  // namespace lockstep::tests

#endif  // LOCKSTEP_TESTS_RUNTIME_PROCESSES_REPLICA_H_
