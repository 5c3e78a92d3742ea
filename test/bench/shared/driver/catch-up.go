package main

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// logEntries exceeds the defaults of --snapshot-count and --snapshot-catchup-entries together.
	logEntries = 16_000
	// A learner has caught up when it reaches the leader's revision within maxLag.
	maxLag = 500 * time.Millisecond
	// A learner gets a minute, and a second for each minBytesPerSecond of the store.
	minBytesPerSecond = 3_000_000
	checkedKeys       = 100
)

// advanceLog makes the leader compact its log, so that a new member needs a snapshot at every store size.
func (s *store) advanceLog(ctx context.Context) (figures, error) {
	return s.each(ctx, 0, logEntries, func(ctx context.Context, _ *clientv3.Client, _ int) error {
		return s.writeOnce(ctx)
	})
}

// catchUp times a starting learner beside a writer, and then checks the learner's own copy of the keys.
func (s *store) catchUp(ctx context.Context) (figures, error) {
	learner := &store{endpoint: s.learner, clients: 1}
	if err := learner.connect(); err != nil {
		return nil, err
	}
	client := learner.connection(0)
	result, err := besideWriter(func(s *store, ctx context.Context) error { return s.awaitLearner(ctx, client) })(s, ctx)
	if err != nil {
		return nil, err
	}
	for range checkedKeys {
		if _, err := s.get(ctx, client, s.randomKey(), clientv3.WithSerializable()); err != nil {
			return nil, err
		}
	}
	return result, s.checkCount(ctx, client, clientv3.WithSerializable())
}

func (s *store) awaitLearner(ctx context.Context, learner *clientv3.Client) error {
	timeout := time.Minute + time.Duration(s.keys*s.valueBytes/minBytesPerSecond)*time.Second
	for start := time.Now(); time.Since(start) < timeout; {
		current, err := s.connection(0).Get(ctx, writerKey, clientv3.WithSerializable())
		if err != nil || reaches(ctx, learner, current.Header.Revision) {
			return err
		}
	}
	return fmt.Errorf("the learner did not catch up within %v", timeout)
}

// reaches reports whether the learner applies a revision within maxLag. A learner that is still starting returns errors.
func reaches(ctx context.Context, learner *clientv3.Client, revision int64) bool {
	ctx, cancel := context.WithTimeout(ctx, maxLag)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if read, err := learner.Get(ctx, writerKey, clientv3.WithSerializable()); err == nil && read.Header.Revision >= revision {
			return true
		}
	}
	return false
}
