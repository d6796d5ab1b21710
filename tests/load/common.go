// This file has what the workloads share: connections, values, percentiles and the probe.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"os/exec"
	"sort"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/transport"
)

var (
	tlsDirectory = flag.String("tls", "", "a directory with ca.pem, client.pem and client.key, for mutual TLS")
	probeCommand = flag.String("probe", "", "a shell command that runs right before and right after the measured time")
	restCommand  = flag.String("rest", "", "kubernetes: a shell command that waits until the servers have digested the initial objects")
)

// require ends the program with a message unless the condition holds.
func require(condition bool, message string) {
	if !condition {
		fmt.Fprintln(os.Stderr, "load:", message)
		os.Exit(1)
	}
}

func check(err error, action string) {
	if err != nil {
		require(false, fmt.Sprintf("cannot %s: %v", action, err))
	}
}

// connect returns count clients. Each has one connection, and they take the endpoints in turn.
func connect(count int) []*clientv3.Client {
	where := strings.Split(*endpoints, ",")
	pool := make([]*clientv3.Client, count)
	for i := range pool {
		var err error
		config := clientv3.Config{Endpoints: []string{where[i%len(where)]}, DialTimeout: 10 * time.Second}
		if in := *tlsDirectory; in != "" {
			files := transport.TLSInfo{TrustedCAFile: in + "/ca.pem", CertFile: in + "/client.pem", KeyFile: in + "/client.key"}
			config.TLS, err = files.ClientConfig()
			check(err, "read the certificates")
		}
		pool[i], err = clientv3.New(config)
		check(err, "connect")
	}
	return pool
}

// watch returns when the server has created the watch.
func watch(client *clientv3.Client, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	responses := client.Watch(context.Background(), key, append(options, clientv3.WithCreatedNotify())...)
	require((<-responses).Created, "the server has refused a watch")
	return responses
}

// failIfStuck ends the program ten minutes after it should have finished.
func failIfStuck(expected time.Duration) {
	time.AfterFunc(expected+10*time.Minute, func() { require(false, "a response or an event has not arrived") })
}

func duration() time.Duration { return time.Duration(*seconds * float64(time.Second)) }

func probe() { shell(*probeCommand) }

func shell(command string) {
	if command != "" {
		check(exec.Command("sh", "-c", command).Run(), "run "+command)
	}
}

func inParallel(count int, work func(index int)) {
	var wait sync.WaitGroup
	wait.Add(count)
	for i := 0; i < count; i++ {
		go func(index int) {
			defer wait.Done()
			work(index)
		}(i)
	}
	wait.Wait()
}

// A randomText supplies values, which are parts of it at random offsets.
type randomText string

const textOffsets = 1 << 20

func newRandomText(valueBytesMax int) randomText {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	text := make([]byte, textOffsets+valueBytesMax)
	for i := range text {
		text[i] = letters[rand.Intn(len(letters))]
	}
	return randomText(text)
}

func (text randomText) value(random *rand.Rand, bytes int) string {
	return string(text[random.Intn(textOffsets):][:bytes])
}

// A sample keeps all durations up to a bound, and a uniform random selection beyond it.
type sample struct {
	mutex sync.Mutex
	count int
	kept  []time.Duration
}

// add returns the number of durations so far.
func (s *sample) add(elapsed time.Duration) int {
	const keptMax = 1 << 20
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.count++; s.count <= keptMax {
		s.kept = append(s.kept, elapsed)
	} else if index := rand.Intn(s.count); index < keptMax {
		s.kept[index] = elapsed
	}
	return s.count
}

// percentiles returns the median and the p99 as fields whose names begin with prefix.
func (s *sample) percentiles(prefix string) string {
	sort.Slice(s.kept, func(a, b int) bool { return s.kept[a] < s.kept[b] })
	at := func(part float64) float64 { return s.kept[int(part*float64(len(s.kept)-1))].Seconds() * 1000 }
	return fmt.Sprintf("%sp50_ms=%.3f %sp99_ms=%.3f", prefix, at(0.5), prefix, at(0.99))
}

// summary returns the fields that every workload prints, with one operation for each duration.
func (s *sample) summary(elapsed time.Duration) string {
	return fmt.Sprintf("do=%s clients=%d operations=%d seconds=%.3f rate=%.0f %s", *do, *clients, s.count,
		elapsed.Seconds(), float64(s.count)/elapsed.Seconds(), s.percentiles(""))
}
