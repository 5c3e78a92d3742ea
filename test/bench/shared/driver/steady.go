package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

type steadySettings struct {
	rate, listRate, largeRate, largeKeys, largeValueBytes int
	agingUpdates                                          int
	warmUp, quiet, compactEvery, compactFirst, compactLag time.Duration
}

// steadyLoad sends traffic at a fixed rate, compacts, and measures. A steadyTraffic decides what it sends.
type steadyLoad struct {
	*store
	watchers []*resourceWatcher
	fail     context.CancelCauseFunc
	period   atomic.Pointer[period]
	// compacted is the revision of the last compaction.
	compacted int64
}

// steadyTraffic is the requests of a steady load.
type steadyTraffic struct {
	// update makes one write, and returns its number of value bytes.
	update    func(ctx context.Context, number int, due time.Time) (int, error)
	sideLoads []sideLoad
	// addFigures may add to the figures after the measured time.
	addFigures func(context.Context, figures) error
}

// sideLoad is a kind of request that has its own schedule beside the updates.
type sideLoad struct {
	name      string
	perSecond int
	run       scheduled
}

// period holds the samples of the warm-up, or of the measured time after it.
type period struct {
	updates, largeUpdates, watchDelays, lists, startDelays, roundTrips latencies
	parts                                                              updateParts
	valueBytes, compactions, progressNotifications                     atomic.Int64
}

// runSteadily warms up and then measures. It reports a phase at the start and at the end of the measured time, so that the
// caller can read the members' counters. It writes the histograms for the pooled percentiles to the file, if any.
func (s *store) runSteadily(ctx context.Context, start func(*steadyLoad, context.Context) (steadyTraffic, error)) (figures, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	load := &steadyLoad{store: s, fail: fail}
	load.period.Store(&period{})
	traffic, err := start(load, ctx)
	if err != nil {
		return nil, err
	}
	if err := load.age(ctx, traffic); err != nil {
		return nil, err
	}
	load.startBackground(ctx)
	if _, err := load.run(ctx, traffic, s.warmUp); err != nil {
		return nil, err
	}
	if err := s.flush(); err != nil {
		return nil, err
	}
	measured := &period{}
	load.period.Store(measured)
	report(figures{"measuring": 1})
	elapsed, err := load.run(ctx, traffic, s.duration)
	if err != nil {
		return nil, err
	}
	report(figures{"measuring": 0})
	result := measured.figures(elapsed)
	if err := cmp.Or(s.flush(), measured.saveHistograms(s.file), context.Cause(ctx)); err != nil {
		return nil, err
	}
	if traffic.addFigures != nil {
		if err := traffic.addFigures(ctx, result); err != nil {
			return nil, err
		}
	}
	return result, load.stayQuiet(ctx, result)
}

// age sends the traffic as fast as the members take it, and compacts its history. Right after a fill, etcd still holds the
// fill's large entries in memory, and V8 has not yet compiled Kvorum's request path.
func (l *steadyLoad) age(ctx context.Context, traffic steadyTraffic) error {
	if l.agingUpdates == 0 {
		return nil
	}
	_, err := l.each(ctx, 0, l.agingUpdates, func(ctx context.Context, _ *clientv3.Client, number int) error {
		for _, side := range traffic.sideLoads {
			for call := number * side.perSecond / l.rate; call < (number+1)*side.perSecond/l.rate; call++ {
				if err := side.run(ctx, call, time.Now()); err != nil {
					return err
				}
			}
		}
		_, err := traffic.update(ctx, number, time.Now())
		return err
	})
	if err != nil {
		return err
	}
	if err := l.awaitEvents(ctx); err != nil {
		return err
	}
	if l.compacted, err = l.currentRevision(ctx); err == nil {
		_, err = l.connection(0).Compact(ctx, l.compacted, clientv3.WithCompactPhysical())
	}
	return err
}

// stayQuiet keeps the watches open without traffic. Before that, it reports the load's figures as a phase.
func (l *steadyLoad) stayQuiet(ctx context.Context, result figures) error {
	if l.quiet == 0 {
		return nil
	}
	report(result)
	sleepUnlessDone(ctx, l.quiet)
	report(figures{"quietEnded": 1})
	return l.awaitEvents(ctx)
}

func sleepUnlessDone(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
}

// watch starts a watcher that runs until the context ends. It times every put, and passes it to onPut.
func (l *steadyLoad) watch(ctx context.Context, client *clientv3.Client, r *resource, fromRevision int64, onPut func(*mvccpb.KeyValue), options ...clientv3.OpOption) error {
	watcher, err := watchResource(ctx, client, r, fromRevision, options...)
	if err != nil {
		return err
	}
	l.watchers = append(l.watchers, watcher)
	record := func(response clientv3.WatchResponse) {
		samples := l.period.Load()
		if response.IsProgressNotify() {
			samples.progressNotifications.Add(1)
		}
		for _, event := range response.Events {
			if event.Type == clientv3.EventTypePut {
				samples.watchDelays.add(time.Since(dueTime(event.Kv.Value)))
				onPut(event.Kv)
			}
		}
	}
	go func() { l.fail(fmt.Errorf("a watcher of %s failed: %w", r.prefix, watcher.receive(record))) }()
	return nil
}

// startBackground starts the compactions and the relay's probe, which run until the context ends.
func (l *steadyLoad) startBackground(ctx context.Context) {
	go func() { l.fail(fmt.Errorf("a compaction failed: %w", l.compactRegularly(ctx))) }()
	if l.echo != "" {
		record := func(sent time.Time) { l.period.Load().roundTrips.add(time.Since(sent)) }
		go func() { l.fail(fmt.Errorf("the relay's probe failed: %w", l.probeRelay(ctx, record))) }()
	}
}

// run sends the traffic, and waits for its watch events. It returns the time until the last update ended.
func (l *steadyLoad) run(ctx context.Context, traffic steadyTraffic, duration time.Duration) (time.Duration, error) {
	var sideLoads sync.WaitGroup
	for _, each := range traffic.sideLoads {
		sideLoads.Add(1)
		go func() {
			defer sideLoads.Done()
			if err := atFixedRate(ctx, each.perSecond, duration, each.run); err != nil {
				l.fail(fmt.Errorf("%s failed: %w", each.name, err))
			}
		}()
	}
	start := time.Now()
	if l.rate == 0 {
		sleepUnlessDone(ctx, duration)
	} else if err := atFixedRate(ctx, l.rate, duration, l.timedUpdates(traffic)); err != nil {
		l.fail(fmt.Errorf("an update failed: %w", err))
	}
	elapsed := max(duration, time.Since(start))
	sideLoads.Wait()
	return elapsed, l.awaitEvents(ctx)
}

// awaitEvents fails if the load has failed, or unless every watcher receives exactly the acknowledged writes.
func (l *steadyLoad) awaitEvents(ctx context.Context) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	for _, watcher := range l.watchers {
		if err := watcher.awaitAll(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (l *steadyLoad) timedUpdates(traffic steadyTraffic) scheduled {
	return func(ctx context.Context, number int, due time.Time) error {
		samples := l.period.Load()
		samples.startDelays.add(time.Since(due))
		valueBytes, err := traffic.update(ctx, number, due)
		samples.updates.add(time.Since(due))
		samples.valueBytes.Add(int64(valueBytes))
		return err
	}
}

// namespaceLists returns the side load that lists a namespace. The function client picks the connection of each list.
func (l *steadyLoad) namespaceLists(pods *resource, perSecond int, client func(number int) *clientv3.Client) sideLoad {
	list := pods.namespaceLister()
	return sideLoad{"a list", perSecond, func(ctx context.Context, number int, due time.Time) error {
		err := list(ctx, client(number))
		l.period.Load().lists.add(time.Since(due))
		return err
	}}
}

// compactRegularly compacts to an earlier revision. By default it is that of one interval before, as in kube-apiserver.
func (l *steadyLoad) compactRegularly(ctx context.Context) error {
	lag := cmp.Or(l.compactLag, l.compactEvery)
	for due := time.Now().Add(cmp.Or(l.compactFirst, l.compactEvery)); ; due = due.Add(l.compactEvery) {
		time.Sleep(time.Until(due.Add(-lag)))
		revision, err := l.currentRevision(ctx)
		if err != nil {
			return err
		}
		time.Sleep(time.Until(due))
		if revision > l.compacted {
			if _, err := l.connection(0).Compact(ctx, revision); err != nil {
				return err
			}
			l.period.Load().compactions.Add(1)
		}
		l.compacted = revision
	}
}

func (l *steadyLoad) currentRevision(ctx context.Context) (int64, error) {
	response, err := l.connection(0).Get(ctx, writerKey)
	if err != nil {
		return 0, err
	}
	return response.Header.Revision, nil
}

func (p *period) figures(elapsed time.Duration) figures {
	result := figures{
		"operations":        float64(len(p.updates.sorted())),
		"perSecond":         float64(len(p.updates.sorted())) / elapsed.Seconds(),
		"valueBytes":        float64(p.valueBytes.Load()),
		"compactions":       float64(p.compactions.Load()),
		"progressPerSecond": float64(p.progressNotifications.Load()) / elapsed.Seconds(),
	}
	p.updates.summarizeInto(result, "update")
	p.parts.gets.summarizeInto(result, "get")
	p.parts.writes.summarizeInto(result, "write")
	p.largeUpdates.summarizeInto(result, "largeUpdate")
	p.watchDelays.summarizeInto(result, "watch")
	p.lists.summarizeInto(result, "list")
	p.startDelays.summarizeInto(result, "startDelay")
	p.roundTrips.summarizeInto(result, "roundTrip")
	return result
}

func (p *period) saveHistograms(file string) error {
	if file == "" {
		return nil
	}
	text, err := json.Marshal(map[string]map[string]int{
		"updateP99Ms": p.updates.histogram(),
		"watchP99Ms":  p.watchDelays.histogram(),
	})
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}
