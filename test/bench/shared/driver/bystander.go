package main

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// bystand makes calls at a fixed rate between the commands "start" and "stop". It runs in its own process, because in
// that of a crowd its waits would include the time that its goroutines spend behind the crowd's.
func (s *store) bystand() error {
	factory, err := s.newClientFactory()
	if err != nil {
		return err
	}
	client, err := factory.connect(factory.endpoints)
	if err != nil {
		return err
	}
	var stop func() (figures, error)
	return commands{
		"start": func(string) (figures, error) {
			ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
			defer cancel()
			// The first call opens the connections.
			_, err := client.Get(ctx, writerKey)
			stop = s.startBystander(client)
			return figures{}, err
		},
		"stop": func(string) (figures, error) { return stop() },
	}.serve()
}

// startBystander alternates puts and linearizable gets. A wait lasts from when a call was due until an attempt succeeds.
// The returned function ends the load, and waits for the calls that are in flight.
func (s *store) startBystander(client *clientv3.Client) func() (figures, error) {
	var waits latencies
	var failures atomic.Int64
	schedule, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() {
		ended <- atFixedRate(schedule, s.rate, stepTimeout, func(_ context.Context, number int, due time.Time) error {
			ctx, cancel := context.WithDeadline(context.Background(), due.Add(requestTimeout))
			defer cancel()
			call := []clientv3.Op{clientv3.OpPut(writerKey, "x"), clientv3.OpGet(writerKey)}[number%2]
			if _, err := retry(ctx, &failures, func(ctx context.Context) (clientv3.OpResponse, error) { return client.Do(ctx, call) }); err != nil {
				failures.Add(1)
			}
			waits.add(time.Since(due))
			return nil
		})
	}()
	return func() (figures, error) {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			return nil, errors.Join(errors.New("the load ended early"), err)
		}
		longest := slices.Max(append(waits.sorted(), 0))
		return figures{"longestWaitMs": milliseconds(longest), "failedCalls": float64(failures.Load())}, nil
	}
}
