package main

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// maxInFlight ends a run whose server has fallen far behind the schedule.
	maxInFlight = 10_000
	// requestTimeout is how long after its scheduled time an operation may end.
	requestTimeout = time.Minute
)

// scheduled is an operation of an open-loop load. It receives its position in the schedule, and the time at which it was due.
type scheduled func(ctx context.Context, number int, due time.Time) error

// atFixedRate starts operations on schedule, whether or not earlier ones have ended, and waits for all of them.
// The first error ends the load.
func atFixedRate(ctx context.Context, perSecond int, duration time.Duration, run scheduled) error {
	timer, err := newPreciseTimer()
	if err != nil {
		return err
	}
	defer timer.close()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	inFlight := make(chan struct{}, maxInFlight)
	var operations sync.WaitGroup
	start := time.Now()
	for number := 0; number < int(duration.Seconds()*float64(perSecond)) && ctx.Err() == nil; number++ {
		due := start.Add(time.Duration(number) * time.Second / time.Duration(perSecond))
		if err := timer.sleepUntil(due); err != nil {
			return err
		}
		if len(inFlight) == maxInFlight {
			return fmt.Errorf("the server cannot sustain %d operations per second: %d are waiting", perSecond, maxInFlight)
		}
		inFlight <- struct{}{}
		operations.Add(1)
		go func() {
			defer operations.Done()
			ctx, cancel := context.WithDeadline(ctx, due.Add(requestTimeout))
			defer cancel()
			if err := run(ctx, number, due); err != nil {
				fail(err)
			}
			<-inFlight
		}()
	}
	operations.Wait()
	return context.Cause(ctx)
}
