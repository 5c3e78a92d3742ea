package main

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
)

// These settings equal those in test/bench/faults/workload.ts.
const (
	historyCallTimeout = 10 * time.Second
	historyLeaseTTL    = 5
	historyFlushEvery  = 50 * time.Millisecond
)

// record is one line of a history. test/bench/faults/history.ts describes the fields.
type record map[string]any

// history prints what the clients observe. The benchmark judges it, so a failed call does not end the step.
type history struct {
	mutex  sync.Mutex
	output *bufio.Writer
}

// recordHistory makes calls at a fixed rate through one client, while the other clients each hold a lease and a watch.
// It runs until its standard input closes.
func (s *store) recordHistory() error {
	h := &history{output: bufio.NewWriter(os.Stdout)}
	go h.flushRegularly()
	go func() {
		io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	ctx := context.Background()
	endpoints := strings.Split(s.endpoint, ",")
	caller, err := connectAsAPIServer(endpoints)
	if err != nil {
		return err
	}
	// This read also makes the caller the first client that a load balancer assigns.
	start, err := caller.Get(ctx, s.prefix)
	if err != nil {
		return err
	}
	for holder := range s.clients {
		first := holder % len(endpoints)
		client, err := connectAsAPIServer(slices.Concat(endpoints[first:], endpoints[:first]))
		if err != nil {
			return err
		}
		if err := h.holdLease(ctx, client, holder); err != nil {
			return err
		}
		go h.watch(ctx, client, holder, s.prefix, start.Header.Revision+1)
	}
	return atFixedRate(ctx, s.rate, stepTimeout, h.calls(caller, s.prefix))
}

func connectAsAPIServer(endpoints []string) (*clientv3.Client, error) {
	return clientv3.New(apiServerConfig(endpoints))
}

// apiServerConfig has the timeouts of kube-apiserver's storage/storagebackend/factory/etcd3.go.
func apiServerConfig(endpoints []string) clientv3.Config {
	return clientv3.Config{
		Endpoints:            endpoints,
		DialTimeout:          20 * time.Second,
		DialKeepAliveTime:    30 * time.Second,
		DialKeepAliveTimeout: 10 * time.Second,
		DialOptions:          []grpc.DialOption{grpc.WithNoProxy()},
		Logger:               zap.NewNop(),
	}
}

// calls returns the load: puts of new keys, and gets of the key that was acknowledged last.
// They alternate in pairs, so that round robin over two endpoints sends both kinds to both.
func (h *history) calls(client *clientv3.Client, prefix string) scheduled {
	var acknowledged atomic.Int64
	acknowledged.Store(-1)
	return func(ctx context.Context, number int, _ time.Time) (err error) {
		ctx, cancel := context.WithTimeout(ctx, historyCallTimeout)
		defer cancel()
		key := acknowledged.Load()
		call := record{"number": number, "startMs": monotonicMs()}
		if number%4 < 2 {
			call["kind"] = "put"
			var response *clientv3.PutResponse
			if response, err = client.Put(ctx, prefix+strconv.Itoa(number), "value"); err == nil {
				call["revision"] = response.Header.Revision
				acknowledged.Store(int64(number))
			}
		} else {
			call["kind"] = "get"
			var response *clientv3.GetResponse
			if response, err = client.Get(ctx, prefix+strconv.FormatInt(key, 10)); err == nil {
				call["revision"] = response.Header.Revision
				call["isKeyMissing"] = key >= 0 && len(response.Kvs) == 0
			}
		}
		if err != nil {
			call["error"] = err.Error()
		}
		h.add(call)
		return nil
	}
}

func (h *history) holdLease(ctx context.Context, client *clientv3.Client, holder int) error {
	lease, err := client.Grant(ctx, historyLeaseTTL)
	if err != nil {
		return err
	}
	renewals, err := client.KeepAlive(ctx, lease.ID)
	if err != nil {
		return err
	}
	h.add(record{"kind": "lease", "holder": holder, "id": strconv.FormatInt(int64(lease.ID), 10)})
	go func() {
		for range renewals {
		}
		h.add(record{"kind": "lease-lost", "holder": holder})
	}()
	return nil
}

func (h *history) watch(ctx context.Context, client *clientv3.Client, holder int, prefix string, from int64) {
	reason := "the channel closed"
	for response := range client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(from)) {
		if err := response.Err(); err != nil {
			reason = err.Error()
		}
		for _, event := range response.Events {
			h.add(record{"kind": "event", "holder": holder, "revision": event.Kv.ModRevision})
		}
	}
	h.add(record{"kind": "watch-ended", "holder": holder, "error": reason})
}

func (h *history) add(line record) {
	line["atMs"] = monotonicMs()
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if err := json.NewEncoder(h.output).Encode(line); err != nil {
		log.Fatal(err)
	}
}

func (h *history) flushRegularly() {
	for range time.Tick(historyFlushEvery) {
		h.mutex.Lock()
		h.output.Flush()
		h.mutex.Unlock()
	}
}

// monotonicMs reads the clock of Node's process.hrtime, so that the times of all processes can be compared.
func monotonicMs() float64 {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		log.Fatal(err)
	}
	return float64(now.Nano()) / 1e6
}
