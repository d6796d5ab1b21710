// Load is many clients at once, on etcd's client library: how many operations a second a cluster does, and how long each
// takes. One line of key=value pairs comes out.
//
//	load -endpoints A,B,C -do put|range|list|fill|kubernetes|fanout -clients N -connections N -seconds N [-keys N] [-bytes N] [-rate N]
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand"
	"sort"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var (
	endpoints   = flag.String("endpoints", "127.0.0.1:2379", "where the cluster is, by commas")
	do          = flag.String("do", "put", "put: puts; range: linearizable gets; list: scans of -keys keys that return none; fill: -keys keys, each once, a hundred in a transaction; gap: puts until -seconds are over, and the longest time without one; kubernetes, fanout: see their files")
	clients     = flag.Int("clients", 64, "how many wait for an answer at a time")
	connections = flag.Int("connections", 0, "how many connections they share; 0: a tenth of the clients, at least one for each endpoint")
	seconds     = flag.Float64("seconds", 5, "how long")
	keys        = flag.Int("keys", 100000, "among how many keys")
	rate        = flag.Int("rate", 0, "if not 0, so many lists a second are begun whatever the answers do, with deadlines of 1 s")
	size        = flag.Int("bytes", 256, "of a value")
)

func key(number int) string { return fmt.Sprintf("key%013d", number) }

// list makes the server read every key and return none, so that it costs the server much more than the client.
func list(limited context.Context, client *clientv3.Client) error {
	_, err := client.Get(limited, key(0), clientv3.WithRange(key(*keys)), clientv3.WithMinModRev(1<<62))
	return err
}

func main() {
	flag.Parse()
	rand.Seed(time.Now().UnixNano())
	where := strings.Split(*endpoints, ",")
	if *connections == 0 {
		*connections = *clients / 10
	}
	if *connections < len(where) && *clients >= len(where) {
		*connections = len(where)
	}
	if *connections < 1 {
		*connections = 1
	}
	switch *do {
	case "kubernetes":
		runKubernetes()
	case "fanout":
		runFanout()
	default:
		runRequests()
	}
}

func runRequests() {
	pool := connect(*connections)
	for _, client := range pool {
		if *do == "put" || *do == "range" || *do == "list" {
			// Connecting is not measured. If this fails, so will what is.
			limited, stop := context.WithTimeout(context.Background(), time.Second)
			client.Get(limited, key(0), clientv3.WithSerializable())
			stop()
		}
	}
	text := newRandomText(*size)
	value := func(random *rand.Rand) string { return text.value(random, *size) }
	var next int64
	var mutex sync.Mutex
	const together = 100
	take := func() int {
		mutex.Lock()
		defer mutex.Unlock()
		next += together
		return int(next) - together
	}
	var wait sync.WaitGroup
	latencies := make([][]time.Duration, *clients)
	failures := make([]int, *clients)
	done := make([][]time.Time, *clients)
	probe()
	begun := time.Now()
	end := begun.Add(duration())
	for offered := 0; *rate != 0 && time.Now().Before(end); offered++ {
		due := begun.Add(time.Duration(offered) * time.Second / time.Duration(*rate))
		time.Sleep(time.Until(due))
		wait.Add(1)
		go func(client *clientv3.Client) {
			defer wait.Done()
			limited, stop := context.WithDeadline(context.Background(), due.Add(time.Second))
			defer stop()
			err := list(limited, client)
			mutex.Lock()
			defer mutex.Unlock()
			if err != nil {
				failures[0]++
			} else {
				latencies[0] = append(latencies[0], time.Since(due))
			}
		}(pool[offered%len(pool)])
	}
	for i := 0; i < *clients && *rate == 0; i++ {
		wait.Add(1)
		go func(i int) {
			defer wait.Done()
			client := pool[i%len(pool)]
			random := rand.New(rand.NewSource(int64(i) + begun.UnixNano()))
			for *do == "fill" || time.Now().Before(end) {
				number := random.Intn(*keys)
				if *do == "fill" {
					if number = take(); number >= *keys {
						return
					}
				}
				sent := time.Now()
				var err error
				if *do == "fill" {
					var puts []clientv3.Op
					for i := number; i < number+together && i < *keys; i++ {
						puts = append(puts, clientv3.OpPut(key(i), value(random)))
					}
					_, err = client.Txn(context.Background()).Then(puts...).Commit()
				} else if *do == "range" {
					_, err = client.Get(context.Background(), key(number))
				} else if *do == "list" {
					err = list(context.Background(), client)
				} else if *do == "gap" {
					limited, stop := context.WithTimeout(context.Background(), 500*time.Millisecond)
					_, err = client.Put(limited, key(number), value(random))
					stop()
				} else {
					_, err = client.Put(context.Background(), key(number), value(random))
				}
				if err != nil {
					failures[i]++
					continue
				}
				latencies[i] = append(latencies[i], time.Since(sent))
				if *do == "gap" {
					done[i] = append(done[i], time.Now())
				}
			}
		}(i)
	}
	wait.Wait()
	elapsed := time.Since(begun).Seconds()
	probe()
	var all []time.Duration
	failed := 0
	for i := range latencies {
		all = append(all, latencies[i]...)
		failed += failures[i]
	}
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	at := func(part float64) float64 {
		if len(all) == 0 {
			return 0
		}
		return all[int(part*float64(len(all)-1))].Seconds() * 1000
	}
	fmt.Printf("do=%s clients=%d operations=%d failed=%d seconds=%.3f rate=%.0f p50_ms=%.3f p99_ms=%.3f max_ms=%.3f", *do,
		*clients, len(all), failed, elapsed, float64(len(all))/elapsed, at(0.5), at(0.99), at(1))
	if *do == "gap" {
		var times []time.Time
		for _, part := range done {
			times = append(times, part...)
		}
		sort.Slice(times, func(a, b int) bool { return times[a].Before(times[b]) })
		longest := time.Duration(0)
		for i := 1; i < len(times); i++ {
			if gap := times[i].Sub(times[i-1]); gap > longest {
				longest = gap
			}
		}
		fmt.Printf(" gap_ms=%.0f", longest.Seconds()*1000)
	}
	fmt.Println()
}
