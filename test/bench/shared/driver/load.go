package main

import (
	"context"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// firstSeconds is the start of a step, which does not count as warm. A short step uses its first third.
const firstSeconds = 2 * time.Second

type operation func(context.Context, *clientv3.Client) error

// span is the time of one operation, counted from the start of the step.
type span struct{ from, to time.Duration }

// timed repeats an operation on every client for the duration of the step.
func (s *store) timed(ctx context.Context, run operation) (figures, error) {
	return s.load(ctx, func(elapsed time.Duration) operation {
		if elapsed >= s.duration {
			return nil
		}
		return run
	})
}

// each runs an operation once for every number from first up to, but not including, end.
func (s *store) each(ctx context.Context, first, end int, run func(context.Context, *clientv3.Client, int) error) (figures, error) {
	var taken atomic.Int64
	return s.load(ctx, func(time.Duration) operation {
		number := first + int(taken.Add(1)) - 1
		if number >= end {
			return nil
		}
		return func(ctx context.Context, client *clientv3.Client) error { return run(ctx, client, number) }
	})
}

// load has every client run operations until next returns nil. The first error ends the step.
// With -slice, the clients finish their operations at the end of each time slice, so that no latency includes a pause.
func (s *store) load(ctx context.Context, next func(elapsed time.Duration) operation) (figures, error) {
	for _, connection := range s.connections {
		if _, err := connection.MemberList(ctx); err != nil {
			return nil, err
		}
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	spans := make([][]span, s.clients)
	var isDone atomic.Bool
	var elapsed time.Duration
	for {
		// The step's clock does not advance between time slices.
		start, sliceEnd := time.Now().Add(-elapsed), elapsed+s.slice
		var clients sync.WaitGroup
		for client := range s.clients {
			clients.Add(1)
			go func() {
				defer clients.Done()
				for now := elapsed; ; {
					run := next(now)
					if run == nil {
						isDone.Store(true)
						return
					}
					from := time.Since(start)
					if err := run(ctx, s.connection(client)); err != nil {
						fail(err)
						return
					}
					now = time.Since(start)
					spans[client] = append(spans[client], span{from, now})
					if s.slice > 0 && now >= sliceEnd {
						return
					}
				}
			}()
		}
		clients.Wait()
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
		elapsed = time.Since(start)
		if isDone.Load() {
			return summarize(slices.Concat(spans...), elapsed), nil
		}
		if err := awaitNextSlice(); err != nil {
			return nil, err
		}
	}
}

// awaitNextSlice reports the end of a time slice, and waits for a byte on the standard input.
func awaitNextSlice() error {
	report(figures{"sliceEnded": 1})
	_, err := os.Stdin.Read(make([]byte, 1))
	return err
}

func summarize(spans []span, elapsed time.Duration) figures {
	warmFrom := min(firstSeconds, elapsed/3)
	latencies := make([]time.Duration, len(spans))
	var total time.Duration
	for i, each := range spans {
		total += each.to - each.from
		latencies[i] = each.to - each.from
	}
	slices.Sort(latencies)
	return figures{
		"operations":     float64(len(spans)),
		"perSecond":      float64(len(spans)) / elapsed.Seconds(),
		"firstPerSecond": rate(spans, span{0, warmFrom}),
		"warmPerSecond":  rate(spans, span{warmFrom, elapsed}),
		"meanMs":         milliseconds(total) / float64(len(spans)),
		"p99Ms":          milliseconds(percentile(latencies, 0.99)),
	}
}

// rate counts each operation by its share of time inside the window, so that slow operations give a rate too.
func rate(spans []span, window span) float64 {
	operations := 0.0
	for _, each := range spans {
		if inside := min(each.to, window.to) - max(each.from, window.from); inside > 0 {
			operations += float64(inside) / float64(each.to-each.from)
		}
	}
	return operations / (window.to - window.from).Seconds()
}

func milliseconds(duration time.Duration) float64 {
	return duration.Seconds() * 1000
}
