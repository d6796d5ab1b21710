// This workload makes the requests of Kubernetes' API servers, one for each endpoint, and verifies the responses. An
// operation is a guarded update. All other work is proportional to the updates, so every system gets the same mix.
package main

import (
	"context"
	"flag"
	"fmt"
	"hash/maphash"
	"math/rand"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

const (
	resources          = 50 // Each has a prefix and a watch.
	objectBytesMin     = 1000
	objectBytesMax     = 10000
	pagesPerList       = 4
	updatesPerConflict = 100
	updatesPerEvent    = 10 // This is about Kubernetes' Event objects, which are stored on leases.
	eventBytes         = 500
	eventsPerLease     = 100
	leaseSeconds       = 5
	listsPerPass       = 20
)

var (
	history = flag.Int("history", 30000, "kubernetes: the updates between two compactions; the default is five minutes at 100 a second")
	passes  = flag.Int("passes", 3, "kubernetes: the measured updates for each object")
)

// A version identifies what a key held at some time.
type version struct {
	revision int64
	hash     uint64
}

var hashSeed = maphash.MakeSeed()

func versionOf(kv *mvccpb.KeyValue) version {
	return version{kv.ModRevision, maphash.Bytes(hashSeed, kv.Value)}
}

// digest returns a number whose sum identifies a set of versions.
func (v version) digest() uint64 { return (2*uint64(v.revision) + 1) * v.hash }

func prefixOf(resource int) string { return fmt.Sprintf("/registry/resource%02d/", resource) }
func objectKey(number int) string  { return prefixOf(number%resources) + fmt.Sprintf("%09d", number) }

type kubernetes struct {
	pool    []*clientv3.Client
	text    randomText
	begun   time.Time
	written []version // Only one client writes to each object.
	watched []version // These are the objects according to the watches.

	inFlight    sync.WaitGroup // Counts the updates whose events have not arrived.
	difference  atomic.Uint64  // This is the digest of the updates less that of their events.
	watchedUpTo [resources]atomic.Int64
	chores      chan func() // Lists and compactions run one at a time.
	updates     atomic.Int64
	marked      int64 // The next compaction is up to this revision, which was the newest at the previous one.
	compacted   int64

	leaseMutex sync.Mutex
	lease      clientv3.LeaseID
	leaseUses  int
	leasedAt   time.Time

	latencies, delays  sample
	lists, compactions atomic.Int64
}

// newObjectText returns text whose parts compress like pods: it mixes recurring field names with unique identifiers.
func newObjectText() randomText {
	const names, nameBytesMin, nameBytesMax, identifierBytes, namesPerIdentifier = 130, 6, 28, 24, 10
	random, letters := rand.New(rand.NewSource(1)), newRandomText(nameBytesMax)
	var vocabulary [names]string
	for i := range vocabulary {
		vocabulary[i] = strings.ToLower(letters.value(random, nameBytesMin+random.Intn(nameBytesMax-nameBytesMin)))
	}
	var text strings.Builder
	for text.Len() < textOffsets+objectBytesMax {
		if random.Intn(namesPerIdentifier) == 0 {
			text.WriteString(letters.value(random, identifierBytes))
		} else {
			text.WriteString(vocabulary[random.Intn(names)])
		}
	}
	return randomText(text.String())
}

// newValue returns a value that begins with the current time.
func (k *kubernetes) newValue(random *rand.Rand) string {
	bytes := objectBytesMin + random.Intn(objectBytesMax-objectBytesMin+1)
	return fmt.Sprintf("%016x", int64(time.Since(k.begun))) + k.text.value(random, bytes-16)
}

// fill creates the objects, and returns the revision that has them all.
func (k *kubernetes) fill() int64 {
	const writers, together = 6, 50
	inParallel(writers, func(writer int) {
		random := rand.New(rand.NewSource(int64(-writer)))
		for first := writer * together; first < *keys; first += writers * together {
			var puts []clientv3.Op
			for number := first; number < first+together && number < *keys; number++ {
				puts = append(puts, clientv3.OpPut(objectKey(number), k.newValue(random)))
			}
			response, err := k.pool[writer%len(k.pool)].Txn(context.Background()).Then(puts...).Commit()
			check(err, "create objects")
			for i, put := range puts {
				k.written[first+i] = version{response.Header.Revision, maphash.Bytes(hashSeed, put.ValueBytes())}
			}
		}
	})
	copy(k.watched, k.written)
	return k.awaitMembers()
}

// awaitMembers returns the revision when every member has applied all writes.
func (k *kubernetes) awaitMembers() (revision int64) {
	for _, client := range k.pool {
		response, err := client.Get(context.Background(), objectKey(0))
		check(err, "read")
		revision = response.Header.Revision
	}
	return revision
}

func (k *kubernetes) follow(resource int, responses clientv3.WatchChan) {
	prefix := prefixOf(resource)
	for response := range responses {
		check(response.Err(), "watch")
		for _, event := range response.Events {
			number, err := strconv.Atoi(strings.TrimPrefix(string(event.Kv.Key), prefix))
			check(err, "recognize the key of an event")
			require(k.watchedUpTo[resource].Swap(event.Kv.ModRevision) < event.Kv.ModRevision, "events are out of order")
			require(event.PrevKv != nil && versionOf(event.PrevKv) == k.watched[number], "prev_kv differs from the last event")
			k.watched[number] = versionOf(event.Kv)
			k.difference.Add(-k.watched[number].digest())
			sent, err := strconv.ParseInt(string(event.Kv.Value[:16]), 16, 64)
			check(err, "recognize the value of an event")
			k.delays.add(time.Since(k.begun) - time.Duration(sent))
			k.inFlight.Done()
		}
	}
	require(false, "a watch has ended")
}

func guardedPut(client *clientv3.Client, key string, revision int64, value string, options ...clientv3.OpOption) (*clientv3.TxnResponse, error) {
	return client.Txn(context.Background()).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpPut(key, value, options...)).Else(clientv3.OpGet(key)).Commit()
}

// update changes one object, and then does the other work that has become due.
func (k *kubernetes) update(client *clientv3.Client, number int, random *rand.Rand) {
	key, before, value, sent := objectKey(number), k.written[number], k.newValue(random), time.Now()
	k.inFlight.Add(1)
	response, err := guardedPut(client, key, before.revision, value)
	check(err, "update")
	require(response.Succeeded, "an update with the current revision was refused")
	k.latencies.add(time.Since(sent))
	updates := int(k.updates.Add(1))
	k.written[number] = version{response.Header.Revision, maphash.String(hashSeed, value)}
	k.difference.Add(k.written[number].digest())

	if updates%updatesPerConflict == 0 {
		response, err := guardedPut(client, key, before.revision, value)
		check(err, "update")
		require(!response.Succeeded, "an update with an outdated revision was applied")
		found := response.Responses[0].GetResponseRange().Kvs
		require(len(found) == 1 && versionOf(found[0]) == k.written[number], "a conflict did not return the last update")
	}
	if updates%updatesPerEvent == 0 {
		k.createEvent(client, fmt.Sprintf("/registry/events/%d", response.Header.Revision), k.text.value(random, eventBytes))
	}
	if updates%(*keys/listsPerPass) == 0 {
		k.chores <- func() { k.list(int(k.lists.Add(1)%resources), func(int, *mvccpb.KeyValue) {}) }
	}
	if updates%*history == 0 {
		k.chores <- func() { k.compact(response.Header.Revision) }
	}
}

// takeLease returns the shared lease, and replaces it first if it is full or old.
func (k *kubernetes) takeLease(client *clientv3.Client, expired clientv3.LeaseID) clientv3.LeaseID {
	k.leaseMutex.Lock()
	defer k.leaseMutex.Unlock()
	if k.lease == expired || k.leaseUses == eventsPerLease || time.Since(k.leasedAt) > leaseSeconds*time.Second/2 {
		granted, err := client.Grant(context.Background(), leaseSeconds)
		check(err, "grant a lease")
		k.lease, k.leaseUses, k.leasedAt = granted.ID, 0, time.Now()
	}
	k.leaseUses++
	return k.lease
}

func (k *kubernetes) createEvent(client *clientv3.Client, key, value string) {
	for lease := k.takeLease(client, clientv3.NoLease); ; lease = k.takeLease(client, lease) {
		response, err := guardedPut(client, key, 0, value, clientv3.WithLease(lease))
		if err != rpctypes.ErrLeaseNotFound {
			check(err, "create an event")
			require(response.Succeeded, "the creation of a new key was refused")
			return
		}
	}
}

// list reads all objects of a resource in pages, at one revision, which it returns.
func (k *kubernetes) list(resource int, visit func(number int, kv *mvccpb.KeyValue)) (revision int64) {
	from, number := prefixOf(resource), resource
	end := clientv3.WithRange(clientv3.GetPrefixRangeEnd(from))
	limit := clientv3.WithLimit(int64(*keys / resources / pagesPerList))
	for more := true; more; {
		page, err := k.pool[resource%len(k.pool)].Get(context.Background(), from, end, limit, clientv3.WithRev(revision))
		check(err, "list")
		if revision == 0 {
			revision = page.Header.Revision
		}
		for _, kv := range page.Kvs {
			require(string(kv.Key) == objectKey(number) && kv.ModRevision <= revision, "a list has a wrong object")
			visit(number, kv)
			from, number = string(kv.Key)+"\x00", number+resources
		}
		more = page.More
	}
	require(number >= *keys, "a list is incomplete")
	return revision
}

// compact keeps the history since its previous call, as the API server does, and what a watch has yet to receive.
func (k *kubernetes) compact(newest int64) {
	next := k.marked
	k.marked = newest
	for resource := range k.watchedUpTo {
		if received := k.watchedUpTo[resource].Load(); received < next {
			next = received
		}
	}
	if next > k.compacted {
		_, err := k.pool[0].Compact(context.Background(), next)
		check(err, "compact")
		k.compactions.Add(1)
		k.compacted = next
	}
}

// run makes count updates, and returns when their events have arrived and their chores are done.
func (k *kubernetes) run(count int) {
	k.latencies, k.delays, k.chores = sample{}, sample{}, make(chan func())
	var begun atomic.Int64
	seed := k.updates.Load()
	go func() {
		inParallel(*clients, func(client int) {
			random := rand.New(rand.NewSource(seed + int64(client+1)))
			owned := (*keys - client + *clients - 1) / *clients
			for begun.Add(1) <= int64(count) {
				k.update(k.pool[client%len(k.pool)], client+*clients*random.Intn(owned), random)
			}
		})
		close(k.chores)
	}()
	for chore := range k.chores {
		chore()
	}
	k.inFlight.Wait()
}

func runKubernetes() {
	require(*clients > 0 && *keys >= *clients && *keys >= 1000, "-keys must be at least 1000, and at least -clients")
	require(*history > 0 && *passes > 0, "-history and -passes must be positive")
	// The history has its usual length from the second compaction on. A store may put off the collection of
	// garbage until that is as large as the objects and their history, or has reached 1 GiB.
	warmUp := *keys + 2**history
	if updatesPerGiB := (1 << 30) / ((objectBytesMin + objectBytesMax) / 2); warmUp > updatesPerGiB {
		warmUp = updatesPerGiB
	}
	warmUp += 2 * *history
	failIfStuck(time.Duration(*keys*(*passes+1)+warmUp) * 10 * time.Millisecond)
	k := kubernetes{pool: connect(strings.Count(*endpoints, ",") + 1), text: newObjectText(), begun: time.Now(),
		written: make([]version, *keys), watched: make([]version, *keys)}
	filled := k.fill()
	// The first compaction covers all objects, so it does not belong to the steady state.
	_, err := k.pool[0].Compact(context.Background(), filled, clientv3.WithCompactPhysical())
	check(err, "compact")
	for resource := range k.watchedUpTo {
		k.watchedUpTo[resource].Store(filled)
		go k.follow(resource, watch(k.pool[resource%len(k.pool)], prefixOf(resource), clientv3.WithPrefix(),
			clientv3.WithPrevKV(), clientv3.WithRev(filled+1)))
	}

	shell(*restCommand)
	k.marked, k.compacted = filled, filled
	k.run(warmUp)
	probe()
	begun := time.Now()
	k.run(*passes * *keys)
	elapsed := time.Since(begun)
	probe()

	require(k.difference.Load() == 0, "the events differ from the updates")
	for resource := range k.watchedUpTo {
		k.list(resource, func(number int, kv *mvccpb.KeyValue) {
			require(versionOf(kv) == k.written[number], "an object differs from its last update")
		})
	}
	fmt.Printf("%s %s lists=%d compactions=%d\n", k.latencies.summary(elapsed), k.delays.percentiles("event_"),
		k.lists.Load(), k.compactions.Load())
}
