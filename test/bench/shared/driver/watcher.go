package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// watcherTimeout is how long the watcher may take for the remaining events after the last put.
const watcherTimeout = 2 * time.Minute

// watchedPut writes beside a watcher of the whole prefix, which must receive one event for each put.
func (s *store) watchedPut(ctx context.Context) (figures, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	watch := s.connection(0).Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
	created := <-watch
	if !created.Created || created.Err() != nil {
		return nil, fmt.Errorf("the watch was not created: %v", created.Err())
	}
	var received atomic.Int64
	go func() { fail(s.receive(watch, created.Header.Revision, &received)) }()
	result, err := s.put(ctx)
	if err != nil {
		return nil, err
	}
	puts := int64(result["operations"])
	lastPut := time.Now()
	err = awaitCount(ctx, "events", &received, puts)
	result["watcherLagMs"] = float64(time.Since(lastPut).Milliseconds())
	return result, err
}

// awaitCount waits until a counter has exactly the expected value.
func awaitCount(ctx context.Context, what string, count *atomic.Int64, expected int64) error {
	for start := time.Now(); count.Load() < expected && ctx.Err() == nil && time.Since(start) < watcherTimeout; {
		time.Sleep(time.Millisecond)
	}
	if count.Load() != expected {
		return errors.Join(fmt.Errorf("counted %d %s, expected %d", count.Load(), what, expected), context.Cause(ctx))
	}
	return nil
}

// receive counts events until the watch ends. Each must have the next revision, a value and a previous value.
func (s *store) receive(watch clientv3.WatchChan, startRevision int64, received *atomic.Int64) error {
	for response := range watch {
		if err := response.Err(); err != nil {
			return err
		}
		for _, event := range response.Events {
			expected := startRevision + received.Load() + 1
			if event.Kv.ModRevision != expected {
				return fmt.Errorf("the watcher received revision %d, expected %d", event.Kv.ModRevision, expected)
			}
			if len(event.Kv.Value) != s.valueBytes || event.PrevKv == nil || len(event.PrevKv.Value) != s.valueBytes {
				return fmt.Errorf("the event of revision %d lacks its value or its previous value", expected)
			}
			received.Add(1)
		}
	}
	return errors.New("the watch ended")
}
