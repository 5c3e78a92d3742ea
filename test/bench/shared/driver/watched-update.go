package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// apiServers is the number of connections that watch. With three endpoints, each member has one.
const apiServers = 3

// watchedUpdate saturates a cluster with Kubernetes updates, while every member streams them to a watcher. After the
// warm-up it measures the rate for the step's duration, compacts, and measures it again. The second period ends when the
// caller writes a byte to say that all members have finished the compaction.
func (s *store) watchedUpdate(ctx context.Context) (figures, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	pods := &resource{store: *s, prefix: prefix}
	watchers, err := s.watchAsAPIServers(ctx, pods, fail)
	if err != nil {
		return nil, err
	}
	var updates atomic.Int64
	var isDone atomic.Bool
	var clients sync.WaitGroup
	for number := range s.clients {
		clients.Add(1)
		go func() {
			defer clients.Done()
			for ; !isDone.Load() && ctx.Err() == nil; updates.Add(1) {
				if err := pods.update(ctx, s.connection(number), s.randomKey(), time.Now(), &updateParts{}); err != nil {
					fail(fmt.Errorf("an update failed: %w", err))
				}
			}
		}()
	}
	result, err := s.ratesAroundCompaction(ctx, &updates, watchers)
	if err != nil {
		fail(err)
	}
	isDone.Store(true)
	clients.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	lastUpdate := time.Now()
	for _, watcher := range watchers {
		if err := watcher.awaitAll(ctx); err != nil {
			return nil, err
		}
	}
	result["operations"] = float64(updates.Load())
	result["watcherLagMs"] = milliseconds(time.Since(lastUpdate))
	return result, nil
}

// updateWithWatchers is watchedUpdate without the warm-up and the compaction.
func (s *store) updateWithWatchers(ctx context.Context) (figures, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	pods := &resource{store: *s, prefix: prefix}
	watchers, err := s.watchAsAPIServers(ctx, pods, fail)
	if err != nil {
		return nil, err
	}
	result, err := s.timed(ctx, func(ctx context.Context, client *clientv3.Client) error {
		return pods.update(ctx, client, s.randomKey(), time.Now(), &updateParts{})
	})
	for _, watcher := range watchers {
		err = errors.Join(err, watcher.awaitAll(ctx))
	}
	return result, err
}

// watchAsAPIServers starts one watcher of the resource for each API server. A watcher that fails calls fail.
func (s *store) watchAsAPIServers(ctx context.Context, pods *resource, fail func(error)) ([]*resourceWatcher, error) {
	var watchers []*resourceWatcher
	for number := range apiServers {
		watcher, err := watchResource(ctx, s.connection(number), pods, 0)
		if err != nil {
			return nil, err
		}
		watchers = append(watchers, watcher)
		go func() { fail(fmt.Errorf("a watcher failed: %w", watcher.receive(func(clientv3.WatchResponse) {}))) }()
	}
	return watchers, nil
}

// ratesAroundCompaction compacts to the revision that the slowest watcher has reached.
func (s *store) ratesAroundCompaction(ctx context.Context, updates *atomic.Int64, watchers []*resourceWatcher) (figures, error) {
	time.Sleep(s.warmUp)
	start, atStart := time.Now(), updates.Load()
	time.Sleep(s.duration)
	middle, atMiddle := time.Now(), updates.Load()
	revision := watchers[0].newest.Load()
	for _, watcher := range watchers {
		revision = min(revision, watcher.newest.Load())
	}
	if _, err := s.connection(0).Compact(ctx, revision); err != nil {
		return nil, err
	}
	if err := awaitNextSlice(); err != nil {
		return nil, err
	}
	end, atEnd := time.Now(), updates.Load()
	before := float64(atMiddle-atStart) / middle.Sub(start).Seconds()
	during := float64(atEnd-atMiddle) / end.Sub(middle).Seconds()
	return figures{
		"perSecond":           float64(atEnd-atStart) / end.Sub(start).Seconds(),
		"beforePerSecond":     before,
		"compactingPerSecond": during,
		"compactingShare":     during / before,
		"compactionSeconds":   end.Sub(middle).Seconds(),
	}, nil
}
