package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const listsPerSecond = 1

// longTTL, in seconds, outlasts the run.
const longTTL = 24 * 60 * 60

type steadySettings struct {
	rate, largeRate, largeKeys, largeValueBytes    int
	warmUp, compactEvery, compactFirst, compactLag time.Duration
}

// steadyLoad is Kubernetes traffic at a fixed rate. Each of the store's connections acts as one API server.
type steadyLoad struct {
	*store
	objects    resources
	eventLease clientv3.LeaseID
	watchers   []*resourceWatcher
	list       operation
	fail       context.CancelCauseFunc

	createdEvents atomic.Int64
	period        atomic.Pointer[period]
}

// period holds the samples of the warm-up, or of the measured time after it.
type period struct {
	updates, largeUpdates, watchDelays, lists, startDelays, roundTrips latencies
	parts                                                              updateParts
	valueBytes, compactions                                            atomic.Int64
}

// steady warms up and then measures. It reports a phase at the start and at the end of the measured time, so that the
// caller can read the members' counters. It writes the histograms for the pooled percentiles to the file, if any.
func (s *store) steady(ctx context.Context) (figures, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	load := &steadyLoad{store: s, objects: s.resources(), fail: fail}
	load.list = load.objects.pods.namespaceLister()
	load.period.Store(&period{})
	load.createdEvents.Store(int64(s.from))
	if err := load.startBackground(ctx); err != nil {
		return nil, err
	}
	if _, err := load.run(ctx, s.warmUp); err != nil {
		return nil, err
	}
	if err := s.flush(); err != nil {
		return nil, err
	}
	measured := &period{}
	load.period.Store(measured)
	report(figures{"measuring": 1})
	elapsed, err := load.run(ctx, s.duration)
	if err != nil {
		return nil, err
	}
	report(figures{"measuring": 0})
	return measured.figures(elapsed), cmp.Or(s.flush(), measured.saveHistograms(s.file), context.Cause(ctx))
}

// startBackground starts the watchers, the compactions and the relay's probe, which all run until the context ends.
func (l *steadyLoad) startBackground(ctx context.Context) error {
	lease, err := l.connection(0).Grant(ctx, longTTL)
	if err != nil {
		return err
	}
	l.eventLease = lease.ID
	revision, err := l.currentRevision(ctx)
	if err != nil {
		return err
	}
	for _, client := range l.connections {
		for _, each := range l.objects.watched() {
			watcher, err := watchResource(ctx, client, each, revision+1)
			if err != nil {
				return err
			}
			l.watchers = append(l.watchers, watcher)
			record := func(due time.Time) { l.period.Load().watchDelays.add(time.Since(due)) }
			go func() { l.fail(fmt.Errorf("a watcher of %s failed: %w", each.prefix, watcher.receive(record))) }()
		}
	}
	go func() { l.fail(fmt.Errorf("a compaction failed: %w", l.compactRegularly(ctx))) }()
	if l.echo != "" {
		record := func(sent time.Time) { l.period.Load().roundTrips.add(time.Since(sent)) }
		go func() { l.fail(fmt.Errorf("the relay's probe failed: %w", l.probeRelay(ctx, record))) }()
	}
	return nil
}

// run sends updates and lists, and waits for their watch events. It returns the time until the last update ended.
func (l *steadyLoad) run(ctx context.Context, duration time.Duration) (time.Duration, error) {
	var sideLoads sync.WaitGroup
	startSideLoad := func(name string, perSecond int, run scheduled) {
		sideLoads.Add(1)
		go func() {
			defer sideLoads.Done()
			if err := atFixedRate(ctx, perSecond, duration, run); err != nil {
				l.fail(fmt.Errorf("%s failed: %w", name, err))
			}
		}()
	}
	startSideLoad("a list", listsPerSecond, l.listOnce)
	startSideLoad("an update of a large object", l.largeRate, l.updateLargeOnce)
	start := time.Now()
	if err := atFixedRate(ctx, l.rate, duration, l.updateOnce); err != nil {
		l.fail(fmt.Errorf("an update failed: %w", err))
	}
	elapsed := max(duration, time.Since(start))
	sideLoads.Wait()
	if err := context.Cause(ctx); err != nil {
		return 0, err
	}
	for _, watcher := range l.watchers {
		if err := watcher.awaitAll(ctx); err != nil {
			return 0, err
		}
	}
	return elapsed, nil
}

func (l *steadyLoad) updateOnce(ctx context.Context, number int, due time.Time) (err error) {
	samples := l.period.Load()
	samples.startDelays.add(time.Since(due))
	client, r := l.connection(number), l.objects.forUpdate(number)
	if r == l.objects.events {
		err = r.create(ctx, client, r.key(int(l.createdEvents.Add(1))), due, l.eventLease)
	} else {
		err = r.update(ctx, client, r.key(rand.IntN(r.keys)), due, &samples.parts)
	}
	samples.updates.add(time.Since(due))
	samples.valueBytes.Add(int64(r.valueBytes))
	return err
}

func (l *steadyLoad) updateLargeOnce(ctx context.Context, number int, due time.Time) error {
	samples, r := l.period.Load(), l.objects.large
	err := r.update(ctx, l.connection(number), r.key(rand.IntN(r.keys)), due, &updateParts{})
	samples.largeUpdates.add(time.Since(due))
	samples.valueBytes.Add(int64(r.valueBytes))
	return err
}

func (l *steadyLoad) listOnce(ctx context.Context, number int, due time.Time) error {
	err := l.list(ctx, l.connection(number))
	l.period.Load().lists.add(time.Since(due))
	return err
}

// compactRegularly compacts to an earlier revision. By default it is that of one interval before, as in kube-apiserver.
func (l *steadyLoad) compactRegularly(ctx context.Context) error {
	var compacted int64
	lag := cmp.Or(l.compactLag, l.compactEvery)
	for due := time.Now().Add(cmp.Or(l.compactFirst, l.compactEvery)); ; due = due.Add(l.compactEvery) {
		time.Sleep(time.Until(due.Add(-lag)))
		revision, err := l.currentRevision(ctx)
		if err != nil {
			return err
		}
		time.Sleep(time.Until(due))
		if revision > compacted {
			if _, err := l.connection(0).Compact(ctx, revision); err != nil {
				return err
			}
			l.period.Load().compactions.Add(1)
		}
		compacted = revision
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
		"operations":  float64(len(p.updates.sorted())),
		"perSecond":   float64(len(p.updates.sorted())) / elapsed.Seconds(),
		"valueBytes":  float64(p.valueBytes.Load()),
		"compactions": float64(p.compactions.Load()),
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
