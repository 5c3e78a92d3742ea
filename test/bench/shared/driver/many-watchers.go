package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// sharedWatchers watch slot 0. Every other watcher has a slot of its own.
const sharedWatchers = 100

type watchKind func(slot int) *pb.WatchCreateRequest

type watchCounts struct{ created, events atomic.Int64 }

func slotKey(slot int, name string) string {
	return fmt.Sprintf("/slots/%016x/%s", keyID(slot), name)
}

func keyWatch(slot int) *pb.WatchCreateRequest {
	return &pb.WatchCreateRequest{Key: []byte(slotKey(slot, "watched"))}
}

func rangeWatch(slot int) *pb.WatchCreateRequest {
	return &pb.WatchCreateRequest{Key: []byte(slotKey(slot, "w")), RangeEnd: []byte(slotKey(slot, "x"))}
}

// amongWatchers makes a step that creates watchers, and reports one phase for each number of watchers that a put matches.
// The first phase is repeated, because it warms the server up. A phase ends when all its events have arrived.
func amongWatchers(kind watchKind) func(*store, context.Context) (figures, error) {
	return func(s *store, ctx context.Context) (figures, error) {
		ctx, fail := context.WithCancelCause(ctx)
		defer fail(nil)
		var counts watchCounts
		if err := s.createWatchers(ctx, kind, &counts, fail); err != nil {
			return nil, err
		}
		var expected int64
		for _, matches := range []int64{1, 0, 1, sharedWatchers} {
			result, err := s.timed(ctx, func(ctx context.Context, client *clientv3.Client) error {
				_, err := client.Put(ctx, s.keyThatMatches(matches), s.newValue())
				return err
			})
			if err != nil {
				return nil, err
			}
			expected += matches * int64(result["operations"])
			if err := awaitCount(ctx, "events", &counts.events, expected); err != nil {
				return nil, err
			}
			result["matches"] = float64(matches)
			report(result)
		}
		return figures{}, nil
	}
}

// keyThatMatches returns a key with that many watchers. A key without watchers lies between the watched ones.
func (s *store) keyThatMatches(watchers int64) string {
	if watchers == sharedWatchers {
		return slotKey(0, "watched")
	}
	slot := 1 + rand.IntN(s.keys-sharedWatchers)
	if watchers == 0 {
		return slotKey(slot, "ignored")
	}
	return slotKey(slot, "watched")
}

// createWatchers uses one plain stream per connection. The client's Watch would create the watchers one at a time.
func (s *store) createWatchers(ctx context.Context, kind watchKind, counts *watchCounts, fail context.CancelCauseFunc) error {
	for first, connection := range s.connections {
		stream, err := pb.NewWatchClient(connection.ActiveConnection()).Watch(ctx)
		if err != nil {
			return err
		}
		go func() { fail(counts.receive(stream)) }()
		for number := first; number < s.keys; number += len(s.connections) {
			create := &pb.WatchRequest_CreateRequest{CreateRequest: kind(max(0, number+1-sharedWatchers))}
			if err := stream.Send(&pb.WatchRequest{RequestUnion: create}); err != nil {
				return errors.Join(err, context.Cause(ctx))
			}
		}
	}
	return awaitCount(ctx, "created watchers", &counts.created, int64(s.keys))
}

func (counts *watchCounts) receive(stream pb.Watch_WatchClient) error {
	for {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.Canceled {
			return fmt.Errorf("the server canceled a watcher: %s", response.CancelReason)
		}
		if response.Created {
			counts.created.Add(1)
		}
		counts.events.Add(int64(len(response.Events)))
	}
}
