package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
)

const (
	floodPrefix = "/flood/"
	// watchesPerClient is the number of watches that a flooding client keeps. It replaces the oldest one all the time.
	watchesPerClient = 100
	// watchedPutsPerSecond is the rate of the puts that all watches of a flood receive.
	watchedPutsPerSecond = 20
	floodValueBytes      = 1024
	keysPerTenant        = 10
	stopPollEvery        = 50 * time.Millisecond
)

// flood is a tenant whose clients send requests as fast as the member responds. They retry a refused request at once.
type flood struct {
	*store
	accepted, refused, events atomic.Int64
}

func listedKey(number int) string {
	return fmt.Sprintf("%slisted/%016x", floodPrefix, keyID(number))
}

// floodFill creates the keys that the flood lists. The maintenance mark exempts it from the limits.
func (s *store) floodFill(ctx context.Context) (figures, error) {
	return s.fillKeys(metadata.AppendToOutgoingContext(ctx, "kvorum-maintenance", "true"), listedKey)
}

// flooding makes a step that runs one function for each client, until the store's file exists. It reports a phase when
// the clients have started.
func flooding(run func(*flood, context.Context, int) error) func(*store, context.Context) (figures, error) {
	return func(s *store, ctx context.Context) (figures, error) {
		ctx, stop := context.WithCancelCause(ctx)
		defer stop(nil)
		f := &flood{store: s}
		var clients sync.WaitGroup
		for client := range s.clients {
			clients.Add(1)
			go func() {
				defer clients.Done()
				stop(fmt.Errorf("a flooding client failed: %w", run(f, ctx, client)))
			}()
		}
		report(figures{"flooding": 1})
		start := time.Now()
		for _, err := os.Stat(s.file); err != nil && ctx.Err() == nil; _, err = os.Stat(s.file) {
			time.Sleep(stopPollEvery)
		}
		seconds, err := time.Since(start).Seconds(), context.Cause(ctx)
		stop(nil)
		clients.Wait()
		result := figures{
			"acceptedPerSecond": float64(f.accepted.Load()) / seconds,
			"refusedPerSecond":  float64(f.refused.Load()) / seconds,
		}
		if events := f.events.Load(); events > 0 {
			result["eventsPerSecond"] = float64(events) / seconds
		}
		return result, err
	}
}

// count records the outcome of a request. It returns any error that is not a refusal by a limit.
func (f *flood) count(err error) error {
	if err == nil {
		f.accepted.Add(1)
	} else if isRefusal(err) {
		f.refused.Add(1)
		return nil
	}
	return err
}

func isRefusal(err error) bool {
	return strings.Contains(err.Error(), "kvorum: rate limit exceeded") || strings.Contains(err.Error(), "kvorum: watch limit exceeded")
}

func (f *flood) put(ctx context.Context, client int, folder string) error {
	key := fmt.Sprintf("%s%s/%d", floodPrefix, folder, rand.IntN(f.keys))
	_, err := f.connection(client).Put(ctx, key, f.newValueOf(floodValueBytes))
	return err
}

func (f *flood) puts(ctx context.Context, client int) error {
	for {
		if err := f.count(f.put(ctx, client, "written")); err != nil {
			return err
		}
	}
}

func (f *flood) lists(ctx context.Context, client int) error {
	for {
		response, err := f.connection(client).Get(ctx, floodPrefix+"listed/", clientv3.WithPrefix())
		if err == nil && len(response.Kvs) != f.keys {
			return fmt.Errorf("a list has %d keys, expected %d", len(response.Kvs), f.keys)
		}
		if err := f.count(err); err != nil {
			return err
		}
	}
}

// watches makes client 0 write to the watched keys. Every other client creates watches on its own stream.
func (f *flood) watches(ctx context.Context, client int) error {
	if client == 0 {
		return f.writeWatched(ctx)
	}
	stream, err := pb.NewWatchClient(f.connection(client).ActiveConnection()).Watch(ctx)
	if err != nil {
		return err
	}
	create := &pb.WatchCreateRequest{Key: []byte(floodPrefix + "watched/"), RangeEnd: []byte(floodPrefix + "watched0")}
	var open []int64
	for {
		if len(open) == watchesPerClient {
			cancel := &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: open[0]}}
			if err := stream.Send(&pb.WatchRequest{RequestUnion: cancel}); err != nil {
				return err
			}
			open = open[1:]
		}
		if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
			return err
		}
		id, err := f.awaitCreated(stream)
		if err == nil {
			open = append(open, id)
		}
		if err := f.count(err); err != nil {
			return err
		}
	}
}

// awaitCreated counts the events of a stream until a watch has been created or refused.
func (f *flood) awaitCreated(stream pb.Watch_WatchClient) (int64, error) {
	for {
		response, err := stream.Recv()
		if err != nil {
			return 0, err
		}
		f.events.Add(int64(len(response.Events)))
		if response.Created && response.Canceled {
			return 0, errors.New(response.CancelReason)
		}
		if response.Created {
			return response.WatchId, nil
		}
	}
}

// writeWatched keeps its rate even if the flood delays each put.
func (f *flood) writeWatched(ctx context.Context) error {
	return atFixedRate(ctx, watchedPutsPerSecond, stepTimeout, func(ctx context.Context, _ int, _ time.Time) error {
		if err := f.put(ctx, 0, "watched"); err != nil && !isRefusal(err) {
			return err
		}
		return nil
	})
}

// tenantPut writes to as many tenants as the store has keys. The sizes vary around the value size, so that about half
// of the puts make their tenant grow.
func (s *store) tenantPut(ctx context.Context) (figures, error) {
	return s.timed(ctx, func(ctx context.Context, client *clientv3.Client) error {
		key := fmt.Sprintf("/tenants/t%04d/key-%d", rand.IntN(s.keys), rand.IntN(keysPerTenant))
		value := s.newValueOf(s.valueBytes*3/4 + rand.IntN(s.valueBytes/2+1))
		_, err := client.Put(ctx, key, value)
		return err
	})
}
