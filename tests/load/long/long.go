// Long measures how one client's large requests delay another client, which puts a small key at a fixed rate. For each
// kind of request, it prints the puts' p50, p99, p99.9 and maximum latency in milliseconds, the p99 relative to the idle
// one, the number of elections, and the number of event loop iterations that took more than 20 ms.
//
//	long -endpoints A,B,C [-keys N] [-watches N] [-leases N] [-seconds N] [-rate N] [-in-flight N] [-only range,delete,...]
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
	"runtime"
	"sort"
	"strconv"
	"strings"
	"sync"
	"syscall"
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
	rate      = flag.Float64("rate", 500, "the puts that are due in a second, from 1 to 100000")
	inFlight  = flag.Int("in-flight", 10000, "the most puts that may await a response; a put beyond that fails")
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

// slowIterations returns the number of long event loop iterations so far, summed over all members.
func slowIterations() (sum int) {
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
	Took   []time.Duration // These are the latencies of the successful puts, counted from their due times.
	Late   []time.Duration // These are the delays from a due time to the sending of its put.
	Failed int             // This includes the unsent puts.
	Unsent int
}

// runWriter is the writing client. It runs in its own process, because the large responses would make it wait for
// Go's garbage collector. It reports when it is connected, puts until its input ends, and prints its measurements.
//
// It is open-loop: the due times do not depend on the responses, so a stall counts for every put that it delays.
func runWriter() {
	putter, out := connect(), json.NewEncoder(os.Stdout)
	put := func() error {
		limited, stop := context.WithTimeout(context.Background(), time.Minute)
		defer stop()
		_, err := putter.Put(limited, "small", value)
		return err
	}
	check(put())
	check(out.Encode(puts{}))
	inputEnded := make(chan time.Time, 1)
	go func() {
		io.Copy(io.Discard, os.Stdin)
		inputEnded <- time.Now()
	}()
	var seen puts
	var mutex sync.Mutex
	var wait sync.WaitGroup
	var end time.Time
	slots := make(chan struct{}, *inFlight)
	begun, unsent := time.Now(), 0
	for n := 0; ; n++ {
		due := begun.Add(time.Duration(float64(n) / *rate * float64(time.Second)))
		sleepUntil(due)
		select {
		case end = <-inputEnded:
		default:
		}
		// A client that has fallen behind still sends the puts that were due before the end.
		if n > 0 && !end.IsZero() && due.After(end) {
			break
		}
		select {
		case slots <- struct{}{}:
		default:
			unsent++
			continue
		}
		wait.Add(1)
		go func() {
			defer wait.Done()
			late := time.Since(due)
			err := put()
			took := time.Since(due)
			<-slots
			mutex.Lock()
			defer mutex.Unlock()
			seen.Late = append(seen.Late, late)
			if err == nil {
				seen.Took = append(seen.Took, took)
			} else if seen.Failed++; seen.Failed == 1 {
				fmt.Fprintln(os.Stderr, "long: first failed put:", err)
			}
		}()
	}
	wait.Wait()
	seen.Unsent = unsent
	seen.Failed += unsent
	check(out.Encode(seen))
}

// sleepUntil sleeps in the kernel, because time.Sleep wakes an idle program up to a millisecond late, which is as long
// as a put takes. It yields first, so that the put that was just started does not wait for this thread.
func sleepUntil(due time.Time) {
	runtime.Gosched()
	for left := time.Until(due); left > 0; left = time.Until(due) {
		interval := syscall.NsecToTimespec(int64(left))
		syscall.Nanosleep(&interval, nil)
	}
}

// during measures puts while `work` runs, and for at least -seconds. It sorts the durations.
func during(work func()) (seen puts) {
	putter := exec.Command(os.Args[0], "-endpoints", *endpoints, "-putter", "-rate", fmt.Sprint(*rate),
		"-in-flight", fmt.Sprint(*inFlight))
	putter.Stderr = os.Stderr
	input, err := putter.StdinPipe()
	check(err)
	output, err := putter.StdoutPipe()
	check(err)
	check(putter.Start())
	said := json.NewDecoder(output)
	check(said.Decode(&seen))
	least := time.After(time.Duration(*seconds * float64(time.Second)))
	work()
	<-least
	check(input.Close())
	check(said.Decode(&seen))
	check(putter.Wait())
	sort.Slice(seen.Took, func(a, b int) bool { return seen.Took[a] < seen.Took[b] })
	sort.Slice(seen.Late, func(a, b int) bool { return seen.Late[a] < seen.Late[b] })
	return seen
}

// at returns a percentile in milliseconds of the sorted durations and of `failed` infinite ones. It rounds up, so with
// few samples the p99 is the maximum.
func at(sorted []time.Duration, failed int, part float64) float64 {
	rank := int(math.Ceil(part * float64(len(sorted)+failed)))
	if rank > len(sorted) {
		return math.Inf(1)
	}
	return sorted[rank-1].Seconds() * 1000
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
	if !(*rate >= 1 && *rate <= 100000) || *inFlight < 1 {
		check(fmt.Errorf("-rate must be from 1 to 100000, and -in-flight at least 1"))
	}
	where = strings.Split(*endpoints, ",")
	if *isPutter {
		runWriter()
		return
	}
	other := connect()
	ctx := context.Background()
	repeated := func(ask func() error) func() {
		return func() {
			for end := time.Now().Add(time.Duration(*seconds * float64(time.Second))); time.Now().Before(end); {
				if err := ask(); err != nil {
					fmt.Fprintln(os.Stderr, "long: a request failed:", err)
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
				fmt.Fprintln(os.Stderr, "long: the revoke failed:", err)
			}
		}},
		{"delete", func() {
			if _, err := other.Delete(ctx, "many", clientv3.WithPrefix()); err != nil {
				fmt.Fprintln(os.Stderr, "long: the delete failed:", err)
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
		before, turns := term(other), slowIterations()
		seen := during(w.work)
		took := func(part float64) float64 { return at(seen.Took, seen.Failed, part) }
		if usual == 0 {
			usual = took(0.99)
		}
		fmt.Printf("work=%s puts=%d failed=%d unsent=%d p50_ms=%.2f p99_ms=%.2f p999_ms=%.2f max_ms=%.1f p99_ratio=%.2f late_p99_ms=%.2f elections=%d long_turns=%d\n",
			w.name, len(seen.Took)+seen.Failed, seen.Failed, seen.Unsent, took(0.5), took(0.99), took(0.999), took(1),
			took(0.99)/usual, at(seen.Late, 0, 0.99), term(other)-before, slowIterations()-turns)
	}
}
