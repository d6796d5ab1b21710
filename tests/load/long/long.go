// Long measures how one client's large requests delay another client, which repeatedly puts a small key. For each kind
// of request, it prints the puts' p50, p99 and maximum latency in milliseconds, the p99 relative to the idle one, the
// number of elections, and the number of event loop iterations that took more than 20 ms.
//
//	long -endpoints A,B,C [-keys N] [-watches N] [-leases N] [-seconds N] [-only range,delete,...]
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

var (
	endpoints = flag.String("endpoints", "127.0.0.1:2379", "where the cluster is, by commas")
	keys      = flag.Int("keys", 1000000, "that large requests are about")
	watches   = flag.Int("watches", 100000, "made at once")
	leases    = flag.Int("leases", 0, "without keys, which are there all the time")
	seconds   = flag.Float64("seconds", 5, "of quiet, and at least of each kind of request")
	only      = flag.String("only", "", "kinds of requests, by commas; none: all")
	isPutter  = flag.Bool("putter", false, "be the client who puts; this program starts it by itself")
)

const value = "0123456789abcdef0123456789abcdef"

var where []string

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "long:", err)
		os.Exit(1)
	}
}

func connect() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: where, DialTimeout: 10 * time.Second})
	check(err)
	return client
}

// term returns the highest term of any member. It increases with each election.
func term(client *clientv3.Client) uint64 {
	latest := uint64(0)
	for _, endpoint := range where {
		limited, stop := context.WithTimeout(context.Background(), 20*time.Second)
		status, err := client.Status(limited, endpoint)
		stop()
		if err == nil && status.RaftTerm > latest {
			latest = status.RaftTerm
		}
	}
	return latest
}

// body returns the body of an HTTP response.
func body(response *http.Response, err error) io.ReadCloser {
	check(err)
	if response.StatusCode != http.StatusOK {
		check(fmt.Errorf("%s: %s", response.Request.URL, response.Status))
	}
	return response.Body
}

func url(endpoint, path string) string {
	return "http://" + strings.TrimPrefix(endpoint, "http://") + path
}

func discard(all io.ReadCloser, err error) error {
	if err == nil {
		defer all.Close()
		_, err = io.Copy(io.Discard, all)
	}
	return err
}

// longTurns returns the number of long event loop iterations so far, summed over all members.
func longTurns() (sum int) {
	for _, endpoint := range where {
		page := body(http.Get(url(endpoint, "/metrics")))
		text, err := io.ReadAll(page)
		check(discard(page, err))
		if found := regexp.MustCompile(`\nlockstep_turns_long_total (\d+)`).FindSubmatch(text); found != nil {
			count, err := strconv.Atoi(string(found[1]))
			check(err)
			sum += count
		}
	}
	return sum
}

func isWanted(name string) bool {
	return *only == "" || strings.Contains(","+*only+",", ","+name+",")
}

// fill puts `count` keys below prefix, 100 at a time.
func fill(client *clientv3.Client, prefix string, count int, lease clientv3.LeaseID) {
	const atOnce = 100
	var wait sync.WaitGroup
	next := make(chan int, 64)
	for i := 0; i < 32; i++ {
		wait.Add(1)
		go func() {
			defer wait.Done()
			for first := range next {
				var puts []clientv3.Op
				for n := first; n < first+atOnce && n < count; n++ {
					puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s%09d", prefix, n), value, clientv3.WithLease(lease)))
				}
				for {
					_, err := client.Txn(context.Background()).Then(puts...).Commit()
					if err == nil {
						break
					}
					time.Sleep(100 * time.Millisecond)
				}
			}
		}()
	}
	for first := 0; first < count; first += atOnce {
		next <- first
	}
	close(next)
	wait.Wait()
}

// grant creates `count` leases, several at a time.
func grant(client *clientv3.Client, count int) {
	const atOnce = 200
	var wait sync.WaitGroup
	for i := 0; i < atOnce; i++ {
		wait.Add(1)
		go func(n int) {
			defer wait.Done()
			for ; n < count; n += atOnce {
				_, err := client.Grant(context.Background(), 3600)
				check(err)
			}
		}(i)
	}
	wait.Wait()
}

// puts holds the measurements of the writing client.
type puts struct {
	Took   []time.Duration
	Failed int
}

// putUntilTold is the writing client. It runs in its own process, because the large responses would make it wait for
// Go's garbage collector. It reports when it is connected, puts until its input ends, and prints its measurements.
func putUntilTold() {
	putter, out := connect(), json.NewEncoder(os.Stdout)
	_, err := putter.Put(context.Background(), "small", value)
	check(err)
	check(out.Encode(puts{}))
	told, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	var seen puts
	for told.Err() == nil || len(seen.Took) == 0 {
		begun := time.Now()
		_, err := putter.Put(context.Background(), "small", value)
		seen.Took = append(seen.Took, time.Since(begun))
		if err != nil {
			seen.Failed++
		}
	}
	check(out.Encode(seen))
}

// during measures sequential puts while `work` runs, and for at least -seconds.
func during(work func()) (took []time.Duration, failed int) {
	putter := exec.Command(os.Args[0], "-endpoints", *endpoints, "-putter")
	putter.Stderr = os.Stderr
	input, err := putter.StdinPipe()
	check(err)
	output, err := putter.StdoutPipe()
	check(err)
	check(putter.Start())
	var seen puts
	said := json.NewDecoder(output)
	check(said.Decode(&seen))
	least := time.After(time.Duration(*seconds * float64(time.Second)))
	work()
	<-least
	check(input.Close())
	check(said.Decode(&seen))
	check(putter.Wait())
	sort.Slice(seen.Took, func(a, b int) bool { return seen.Took[a] < seen.Took[b] })
	return seen.Took, seen.Failed
}

// at returns a percentile. It rounds up, so with few samples the p99 is the maximum.
func at(took []time.Duration, part float64) float64 {
	return took[int(math.Ceil(part*float64(len(took))))-1].Seconds() * 1000
}

// watchAll creates `count` watches on one stream, and waits until all are confirmed.
func watchAll(client *clientv3.Client, count int) {
	stream, err := pb.NewWatchClient(client.ActiveConnection()).Watch(context.Background())
	check(err)
	go func() {
		for n := 0; n < count; n++ {
			key := []byte(fmt.Sprintf("watched%09d", n))
			create := &pb.WatchCreateRequest{Key: key, RangeEnd: append(append([]byte{}, key...), 'z')}
			check(stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
		}
	}()
	for n := 0; n < count; n++ {
		_, err := stream.Recv()
		check(err)
	}
}

func main() {
	flag.Parse()
	where = strings.Split(*endpoints, ",")
	if *isPutter {
		putUntilTold()
		return
	}
	other := connect()
	ctx := context.Background()
	repeated := func(ask func() error) func() {
		return func() {
			for end := time.Now().Add(time.Duration(*seconds * float64(time.Second))); time.Now().Before(end); {
				if err := ask(); err != nil {
					fmt.Fprintln(os.Stderr, "long: asked, and told:", err)
				}
			}
		}
	}
	get := func(options ...clientv3.OpOption) func() error {
		return func() error {
			_, err := other.Get(ctx, "many", append(options, clientv3.WithPrefix())...)
			return err
		}
	}
	fill(other, "many", *keys, 0)
	grant(other, *leases)
	lease := clientv3.LeaseID(0)
	if isWanted("lease") || isWanted("ttl") {
		granted, err := other.Grant(ctx, 3600)
		check(err)
		lease = granted.ID
		fill(other, "leased", *keys/10, lease)
	}
	status, err := other.Get(ctx, "many")
	check(err)
	revision := status.Header.Revision - 1
	compact := func() {
		now, err := other.Get(ctx, "many")
		check(err)
		_, err = other.Compact(ctx, now.Header.Revision)
		check(err)
	}
	works := []struct {
		name string
		work func()
	}{
		{"quiet", func() {}},
		{"range", repeated(get())},
		{"count", repeated(get(clientv3.WithCountOnly(), clientv3.WithRev(revision)))},
		{"sorted", repeated(get(clientv3.WithSort(clientv3.SortByValue, clientv3.SortDescend), clientv3.WithLimit(10)))},
		{"txn", repeated(func() error {
			_, err := other.Txn(ctx).Then(clientv3.OpGet("many", clientv3.WithPrefix(), clientv3.WithKeysOnly()),
				clientv3.OpPut("other", value)).Commit()
			return err
		})},
		{"json", repeated(func() error {
			const many = `{"key":"bWFueQ==","range_end":"bWFueg=="}`
			return discard(body(http.Post(url(where[0], "/v3/kv/range"), "application/json", strings.NewReader(many))), nil)
		})},
		{"hash", repeated(func() error {
			_, err := other.HashKV(ctx, where[0], 0)
			return err
		})},
		{"snapshot", repeated(func() error { return discard(other.Snapshot(ctx)) })},
		{"history", func() {
			watching, stop := context.WithCancel(ctx)
			defer stop()
			events := other.Watch(watching, "many", clientv3.WithPrefix(), clientv3.WithRev(1))
			for seen := 0; seen < *keys; {
				response, open := <-events
				if !open {
					check(fmt.Errorf("the watch ended after %d events", seen))
				}
				seen += len(response.Events)
			}
		}},
		{"ttl", repeated(func() error {
			_, err := other.TimeToLive(ctx, lease, clientv3.WithAttachedKeys())
			return err
		})},
		{"list", repeated(func() error {
			_, err := other.Leases(ctx)
			return err
		})},
		{"watches", func() { watchAll(other, *watches) }},
		{"lease", func() {
			if _, err := other.Revoke(ctx, lease); err != nil {
				fmt.Fprintln(os.Stderr, "long: revoked, and told:", err)
			}
		}},
		{"delete", func() {
			if _, err := other.Delete(ctx, "many", clientv3.WithPrefix()); err != nil {
				fmt.Fprintln(os.Stderr, "long: deleted, and told:", err)
			}
		}},
		{"compact", compact},
		{"emptied", func() {
			_, err := other.Defragment(ctx, where[0])
			check(err)
			repeated(get())()
		}},
	}
	usual := 0.0
	for _, w := range works {
		if w.name != "quiet" && !isWanted(w.name) {
			continue
		}
		before, turns := term(other), longTurns()
		took, failed := during(w.work)
		if usual == 0 {
			usual = at(took, 0.99)
		}
		fmt.Printf("work=%s puts=%d failed=%d p50_ms=%.2f p99_ms=%.2f max_ms=%.1f p99_ratio=%.2f elections=%d long_turns=%d\n", w.name,
			len(took), failed, at(took, 0.5), at(took, 0.99), at(took, 1), at(took, 0.99)/usual, term(other)-before, longTurns()-turns)
	}
}
