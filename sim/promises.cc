#include "sim/promises.h"

#include <algorithm>

#include "core/check.h"
#include "sim/world.h"

namespace lockstep::sim {
namespace {
namespace promises {

constexpr uint32_t On(Stack stack) { return 1U << static_cast<int>(stack); }
constexpr uint32_t kCore = On(Stack::kCore);
constexpr uint32_t kFull = On(Stack::kFull);
constexpr uint32_t kService = On(Stack::kService);
constexpr uint32_t kMember = On(Stack::kMember);
constexpr uint32_t kMulti = On(Stack::kMulti);
constexpr uint32_t kWholeNodes = kFull | kService | kMember | kMulti;
constexpr uint32_t kAnyStack = UINT32_MAX;

// Each comment names the page or the header that makes the promises below it.
constexpr Promise kAll[] = {
    // docs/concepts.md
    {"A refused command never takes effect later", kFull, "RefusedNeverAppliedProp", "refused command"},
    {"A lease that nobody renews expires", kService, "LeaseNotLateProp", "lease expired"},
    {"A lease lasts for its whole TTL after each renewal", kService, "LeaseNotEarlyProp", "lease kept alive"},
    {"The keys of a lease are deleted when it ends", kService, "LogOrderProp", "lease expired with keys"},
    {"Each holder of a lock gets a greater fencing token than all before", kMember, "LockExclusive", "lock passed on"},
    // docs/limits.md
    {"Requests are served up to their limits, and refused beyond", kMember, "PromiseKept", "request limits"},
    {"A response may take its limit, and half of the free memory", kMember, "PromiseKept", "response limit"},
    {"Watches are refused at their limit, and return their memory", kMember, "PromiseKept", "watch limit"},
    {"At the limit on connections, a new one replaces an old one", kMember, "PromiseKept", "connection limit"},
    {"One host gets no more ZooKeeper connections than its limit", kMember, "PromiseKept", "limit per address"},
    {"A chosen election timeout lengthens the shortest lease", kMember, "PromiseKept", "shortest lease"},
    {"A write whose response is too large says that it was applied", kService, "ResponseLimitProp",
     "write applied, response omitted"},
    {"A member refuses a damaged directory, and starts once it is repaired", kMember, "UnexpectedExit",
     "damage refused"},
    {"A member refuses the files of another cluster", kMember, "ForeignCopyRefused", "foreign copy refused"},
    {"Acknowledged writes survive crashes and power loss", kMember, "Durability", "lose-unsynced"},
    {"A member on rolled-back files stops once it meets a peer that knows", kMember, "Liveness", "older copy refused"},
    {"A lagging member catches up although clients write faster than it receives", kMulti, "CatchesUpUnderLoad",
     "caught up under load"},
    // docs/operations/disturbances.md
    {"A cluster recovers from each disturbance while its clients go on", kAnyStack, "RecoversUnderLoad",
     "quiet period"},
    {"After each disturbance, all members have the same state again", kCore | kFull | kService | kMember, "StatesAgree",
     "level states"},
    {"A disturbed minority fails and delays no call through the others", kCore | kWholeNodes, "NoCallFails",
     "disturbed minority"},
    {"A silence of less than the timeout causes no election", kCore | kWholeNodes, "NoNeedlessElection",
     "short silence"},
    {"By default, the leader may pause for most of a second", kMember, "PromiseKept", "default timeout"},
    {"Links that deliver in bursts cause no election, and fail no call", kWholeNodes, "NoNeedlessElection", "bursts"},
    {"Delays that recur lengthen the timeout", kWholeNodes, "TimeoutsAdapt", "long bursts"},
    {"A silent leader is replaced within two timeouts", kCore | kWholeNodes, "FailoverInTime", "silent leader"},
    {"A crashed leader is replaced in a fraction of the timeout", kWholeNodes, "FailoverInTime", "crashed leader"},
    {"A leader that hears nobody is replaced within four timeouts", kCore, "FailoverInTime", "deaf leader"},
    {"A leader whose disk hangs is replaced within four timeouts", kCore | kMulti, "FailoverInTime", "stalled leader"},
    {"A leader that is stopped gracefully hands over at once", kMember, "FailoverInTime", "graceful stop"},
    {"Leadership goes to a member that can serve at once", kFull, "SuccessorServes", "handover beside a stall"},
    {"A lengthened election timeout returns to normal", kFull, "EstimatesRecover", "long quiet period"},
    {"Streams that require a leader end at a member that is cut off", kMember, "StreamsEnd",
     "streams without a leader"},
    {"Streams end at a member whose disk hangs", kMember, "StreamsEnd", "streams on a hung disk"},
    {"A waiting Lock ends at a member whose disk hangs", kMember, "PromiseKept", "dismissed waiter"},
    {"A TTL counts from the answer to its renewal, and stops only without a majority", kMember, "LeaseOnTime",
     "timed lease"},
    {"The TTLs of an idle cluster outlast an outage, and do not restart", kMember, "PromiseKept", "idle lease"},
    {"A connected majority replaces a lost leader and commits again", kCore, "Liveness", "crash-leader"},
    {"Members replace connections that have fallen silent", kFull, "Liveness", "half-open"},
    {"A member that cannot apply committed entries ends its watches", kService, "PatienceProp", "call sent away"},
    {"A write that is under way in a failover is finished", kService, "FailoverProp", "crashed leader"},
    {"An election does not restart the TTL of a lease", kService, "LeaseNotLateProp", "lease outlived a leader"},
    // docs/operations/cluster.md
    {"Calls are as fast after the faults as before them", kMember, "ServesAsBefore", "cluster recovered"},
    {"Leadership moves to a healthy voter on request", kCore, "Liveness", "TransferSucceeded"},
    {"Writes go on while a transfer waits for its target", kMember, "PromiseKept", "transfer to a laggard"},
    {"A member that stops answers the calls that are on their way", kMember, "PromiseKept", "calls during a stop"},
    {"A member that stops takes its waiting calls out of their lines", kMember, "PromiseKept", "waiter at a stop"},
    {"An added learner catches up and can be promoted", kMember, "Liveness", "learner promoted"},
    {"A listed change of members is completed, if need be by the next leader", kService, "Liveness", "voter added"},
    {"A change of members that costs the quorum is refused", kMember, "Liveness",
     "change that costs the quorum refused"},
    {"A member that lost its disk stays out under its old id", kMember, "ForgetfulMemberRefused",
     "empty founder kept out"},
    {"A forced cluster keeps the committed writes of its survivor", kMember, "InheritedWrites", "new cluster forced"},
    {"The cluster version rises once all members support it", kMember, "Liveness", "version raised by upgrade"},
    // docs/operations/backup.md
    {"A restore has every write that was acknowledged before the backup", kMember, "InheritedWrites",
     "inherited keys read"},
    {"A backup that succeeds has every acknowledged write", kMember, "BackupComplete",
     "backup without a majority restored"},
    {"No recovery issues a revision or a zxid again", kMember, "RevisionsUnique", "new cluster forced"},
    {"Every restore gets a new cluster id", kMember, "ClusterIdentity", "restored together"},
    {"An interrupted restore is completed or refused, and never starts empty", kMember, "InheritedWrites",
     "partial restore refused"},
    {"A damaged backup is refused", kMember, "WrongBackupRefused", "damaged backup refused"},
    {"Members that were restored differently stay apart", kMember, "ForgetfulMemberRefused",
     "different restore kept out"},
    {"No lease id is granted twice", kMember, "LeaseIdsUnique", "lease granted"},
    {"No ZooKeeper session is resumed after a restore or a forced recovery", kMember, "SessionIdentity",
     "zk: old session refused"},
    {"An import has all writes in etcd's log", kMember, "InheritedWrites", "etcd directory imported"},
    // docs/operations/storage.md
    {"The alarm NOSPACE is raised, outlasts restarts, and ends when it is disarmed", kMember, "PromiseKept", "quota"},
    {"History beyond the retention is compacted", kMember, "PromiseKept", "automatic compaction"},
    {"Less history is kept once half of the quota is in use", kMember, "PromiseKept", "compaction near the quota"},
    {"Roles, which stay in memory, have a quota of their own", kMember, "PromiseKept", "resident quota"},
    {"NOSPACE refuses puts until it is disarmed", kService, "ModelAgreesProp", "refused by the alarm"},
    {"Writes resume after deleting, compacting and disarming", kService, "Liveness", "room made, then written"},
    {"A switch of engines keeps all data, even if it is interrupted", kMember, "StatesAgree", "switch interrupted"},
    {"Writes resume by themselves once a full disk has room", kMember, "Liveness", "full disk reported"},
    // docs/operations/monitoring.md
    {"A member that serves passes its health checks", kMember, "HealthTruthful", "healthy member"},
    {"The periodic check raises CORRUPT for the member that differs", kMember, "PromiseKept", "diverged member"},
    // docs/operations/memory.md
    {"A burst of calls waits and is served", kMember, "NoNeedlessRefusal", "flood served"},
    {"Clients may take the whole pool, whose size follows the limit", kMember, "PromiseKept", "resized pool"},
    {"A stalled client harms no other client of its connection", kMember, "PromiseKept", "shared connection"},
    {"The default quota is what a majority's memory can hold", kMember, "PromiseKept", "unequal members"},
    {"A client that does not read is evicted", kMember, "BuffersBounded", "stalled client evicted"},
    {"What a client held is freed once it has left", kService, "NothingHeldProp", "connection lost"},
    // docs/operations/security.md
    {"A token expires, and is never issued again", kMember, "PromiseKept", "token expiry"},
    {"A refused user stays refused while a restarted member replays its log", kMember, "AuthStateMonotonic",
     "probe during replay"},
    {"A watch ends when its user loses the permission", kService, "AccessProp", "guest's watch ended"},
    {"A simple token stays valid while it is used", kService, "LoginProp", "guest served"},
    // docs/etcd-compatibility.md
    {"An idle watch gets the progress notifications that it asks for", kMember, "StreamsDeliver", "progress notified"},
    {"A client that answers no pings is disconnected", kMember, "PromiseKept", "silent client"},
    {"The JSON gateway can be turned off", kMember, "PromiseKept", "no gateway"},
    {"A waiter gets the lock when its turn comes", kService, "CallsEndProp", "lock taken after waiting"},
    {"The key of a cancelled lock call is deleted", kMember, "Liveness", "served under load"},
    // server/embed/future.h
    {"Every typed call ends exactly once, by its deadline", kMember, "DeadlineKept", "typed remote call"},
    // server/embed/handles.h
    {"A watch delivers every event, also to a slow reader", kService, "CallsEndProp", "watch of a slow client"},
    {"A watch resumes without gaps after a disconnect", kMember, "WatchComplete", "typed events watched"},
    {"A watch whose events are compacted ends", kService, "CallsEndProp", "watch found its past compacted"},
    {"A holder is told when its lock's lease has run out", kMember, "LockExclusive", "lock lost"},
    // docs/zookeeper.md
    {"A session lasts its whole timeout after its last answered request", kMember, "SessionKept",
     "zk: expired by its member"},
    {"A silent session expires in time, even if its member has crashed", kMember, "SessionNotLate",
     "zk: expired by the log"},
    {"Hiccups do not restart the timeout of a silent session", kMember, "PromiseKept", "dead session"},
    {"After a recovery, no client sees the nodes of a session that it was told has expired", kMember, "ExpiryComplete",
     "zk: old session refused"},
    {"After a recovery, no lock passes on while its holder relies on it", kMember, "LockOutlastsRecovery",
     "zk: lock after a recovery"},
    {"A repeated forced start ends the sessions, even if it is interrupted", kMember, "ForcedStartEndsSessions",
     "repeated forcing interrupted"},
    {"Ephemeral znodes disappear with their session", kMember, "ZnodesMatchModel", "zk: ephemeral expired"},
    {"Emptied containers and expired TTL nodes are removed", kMember, "Liveness", "zk: container or TTL gone"},
    {"Watches fire, and one-shot ones report what they missed while disconnected", kMember, "WatchesExact",
     "zk: watch caught up"},
    {"A member that is cut off closes its ZooKeeper connections", kMember, "CutOffMemberDrops",
     "zk: cut-off member dropped"},
    {"A member whose disk hangs closes its ZooKeeper connections", kMember, "StalledMemberDrops",
     "stalled with sessions"},
    {"Sessions move away from a member whose disk hangs", kMember, "PromiseKept", "sessions on a hung disk"},
    {"A session outlasts an outage of all members", kMember, "PromiseKept", "sessions in an outage"},
    {"No sequence number is given twice", kMember, "SequenceUnique", "zk: create sequential"},
    {"A read after sync sees every earlier write", kMember, "SyncLinearizable", "zk: sync"},
    {"Pipelined requests keep their order through an election", kMember, "SessionOrder", "zk: election survived"},
    {"An incomplete import is reported", kMember, "ImportReported", "zk: incomplete import"},
    {"Every request before a half-close is answered", kMember, "ConnectionKept", "zk: half-close answered"},
    // docs/client.md
    {"A command that a client resends across a failover takes effect once", kMulti, "Linearizability",
     "crashed leader"},
    {"A client's call ends by its timeout", kFull, "CallEndsInTimeProp", "four calls in flight"},
    // runtime/group/observer.h
    {"A removed node learns of its removal", kFull, "Liveness", "removal noticed"},
    // docs/embedding.md
    {"OnSteppingDown runs before another member acts as the leader", kFull, "OneActsAsLeaderProp", "apply-stall"},
    {"Nobody is elected between OnLeading and OnSteppingDown", kFull, "NoElectionWithinLeaseProp", "partition"},
    {"A restart with a shorter timeout keeps the former promise", kFull, "FormerPromiseProp", "former promise"},
    {"An exception in Apply stops the node and names the entry", kFull, "ExceptionStopsNodeProp",
     "stopped by an exception"},
    {"A stalled state machine is reported", kFull, "StallReportedProp", "apply-stall"},
    {"A leader with a stalled state machine hands over", kFull, "Liveness", "stalled leader handed over"},
    {"A node with a full backlog accepts no entries", kFull, "BacklogBoundedProp", "apply backlog full"},
    {"A node no longer leads once HandOver has succeeded", kFull, "HandOverDoneProp", "handed over"},
    {"A removal that would lose the quorum is refused", kFull, "RemovalKeepsQuorumProp", "removal refused"},
    {"One node's disk is enough for a new cluster", kFull, "SurvivorHasAllProp", "new cluster from a state on disk"},
    {"A requested comparison notices a diverged member", kFull, "DivergenceNoticedProp", "divergence noticed"},
    {"A node that has diverged does not start again", kFull, "DivergedStaysStoppedProp", "diverged node refused"},
    {"A node's backup restores all that was committed before it", kFull, "BackupRestoresProp", "backup restored"},
    // docs/groups.md
    {"After a move, the new replica votes and the old one is gone", kMulti, "MoveCompletes", "replica moved"},
    {"A removed replica deletes its files", kMulti, "SpaceReturns", "removed replica deleted itself"},
    {"The ids of destroyed groups and removed replicas stay refused", kMulti, "RemovedStaysRemoved",
     "destroyed group's id refused"},
    {"A leader rebuilds a damaged replica if the option is set", kMulti, "DisasterSurvived",
     "damaged replica rebuilt by its leader"},
    {"After a forced restart, the survivor serves and former members stop", kMulti, "DisasterSurvived",
     "group restarted from one survivor"},
    {"Leaders spread evenly over the processes", kMulti, "LeadersBalanced", "leader given to another process"},
    {"Other groups serve while one group's machines hang", kMulti, "FailureIsolated", "served beside a stalled group"},
    {"An exception stops only its own replica", kMulti, "FailureIsolated", "machine failed alone"},
    {"Groups take turns to catch up", kMulti, "CatchUpsBounded", "catch-up waited for its turn"},
    {"A group's backup has all that was committed before it", kMulti, "BackupComplete", "group restored from a backup"},
    {"A process runs as many replicas as its limit, and refuses another", kMulti, "PromiseKept", "replica limit"},
    {"The shared log shrinks although a group is idle", kMulti, "LogBounded", "log rewritten with an idle group"},
    // docs/operations/groups.md
    {"Replacing a lost process repairs all of its groups", kMulti, "DisasterSurvived",
     "process replaced in all groups"},
    // docs/objects.md
    {"An acknowledged object stays readable, from a peer's copy if a chunk is damaged", kMulti, "ObjectIntact",
     "damaged chunk repaired"},
    {"A transfer that makes progress finishes on a slow link", kMulti, "SlowLinksProgress",
     "large objects crossed slow links"},
    {"A scrub repairs chunks that nobody reads", kMulti, "ScrubRepairs", "rotten packs repaired by a scrub"},
    {"The space of deleted objects and abandoned uploads returns", kMulti, "SpaceReturns", "upload abandoned"},
    {"A full group refuses new objects, and still replaces old ones", kMulti, "PromiseKept", "object limit"},
    {"Puts succeed again once the data disk has room", kMulti, "Liveness", "full disk reported to a client"},
};

}  // namespace promises
}  // namespace

std::span<const Promise> Promises() { return promises::kAll; }

void Exercise(World& world, std::string_view witness) {
  LOCKSTEP_CHECK(std::ranges::count(Promises(), witness, &Promise::witness) != 0);
  world.counters.promises.resize(Promises().size());
  for (size_t i = 0; i < Promises().size(); ++i) world.counters.promises[i] += Promises()[i].witness == witness ? 1 : 0;
}

}  // namespace lockstep::sim
