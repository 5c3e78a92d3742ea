package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// The writer's key is outside the prefix and its value is small, so a long task hardly grows the store.
const writerKey = "/bench/writer"

// besideWriter makes a step that times a task and notes the longest wait of one client that writes meanwhile.
func besideWriter(task func(*store, context.Context) error) func(*store, context.Context) (figures, error) {
	return func(s *store, ctx context.Context) (figures, error) {
		if err := s.writeOnce(ctx); err != nil {
			return nil, err
		}
		var isDone atomic.Bool
		var longest time.Duration
		ended := make(chan error, 1)
		go func() {
			for {
				start := time.Now()
				err := s.writeOnce(ctx)
				longest = max(longest, time.Since(start))
				if err != nil || isDone.Load() {
					ended <- err
					return
				}
			}
		}()
		start := time.Now()
		if err := task(s, ctx); err != nil {
			return nil, err
		}
		elapsed := time.Since(start)
		isDone.Store(true)
		if err := <-ended; err != nil {
			return nil, fmt.Errorf("the writer failed: %w", err)
		}
		return figures{"seconds": elapsed.Seconds(), "longestWaitMs": milliseconds(longest)}, nil
	}
}

// writeOnce repeats a put that the server times out, so a wait can be longer than the server's request timeout.
func (s *store) writeOnce(ctx context.Context) error {
	for {
		if _, err := s.connection(1).Put(ctx, writerKey, "x"); !errors.Is(err, rpctypes.ErrTimeout) {
			return err
		}
	}
}
