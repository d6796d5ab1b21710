// This workload has -clients watchers of one key. Each put waits until all of them have the previous one, so a server
// cannot combine events. An operation is one event at one watcher, and its latency counts from the start of the put.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func runFanout() {
	const watched = "fanout"
	failIfStuck(duration())
	pool := connect(*connections)
	writer := connect(1)[0]
	first, err := writer.Put(context.Background(), watched, "")
	check(err, "put")
	watchers := make([][]clientv3.WatchChan, len(pool))
	inParallel(len(pool), func(connection int) {
		for i := connection; i < *clients; i += len(pool) {
			responses := watch(pool[connection], watched, clientv3.WithRev(first.Header.Revision+1))
			watchers[connection] = append(watchers[connection], responses)
		}
	})

	text, random := newRandomText(*size), rand.New(rand.NewSource(1))
	var delays sample
	probe()
	begun := time.Now()
	for delays.count == 0 || time.Since(begun) < duration() {
		value, sent := text.value(random, *size), time.Now()
		put, err := writer.Put(context.Background(), watched, value)
		check(err, "put")
		inParallel(len(pool), func(connection int) {
			for _, responses := range watchers[connection] {
				events := (<-responses).Events
				require(len(events) == 1 && events[0].Kv.ModRevision == put.Header.Revision && string(events[0].Kv.Value) == value,
					"a watcher has not received exactly the event of the last put")
				delays.add(time.Since(sent))
			}
		})
	}
	elapsed := time.Since(begun)
	probe()
	fmt.Println(delays.summary(elapsed))
}
