package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const burstTimeout = 5 * time.Minute

// watchBurst opens a watch for each of -keys keys at once, on -clients streams. It uses raw streams, because etcd's client
// waits for each watch before it creates the next. After "write N", each key has N revisions, and the watches start
// before them.
func (s *store) watchBurst(ctx context.Context) (figures, error) {
	var from int64
	var versions int
	write := func(argument string) (_ figures, err error) {
		if versions, err = strconv.Atoi(argument); err != nil {
			return nil, err
		}
		before, err := s.connection(0).Get(ctx, writerKey)
		if err != nil || versions == 0 {
			return figures{}, err
		}
		from = before.Header.Revision + 1
		_, err = s.each(ctx, 0, versions*s.keys, func(ctx context.Context, client *clientv3.Client, number int) error {
			_, err := client.Put(ctx, s.burstKey(number%s.keys), s.newValue())
			return err
		})
		return figures{}, err
	}
	watch := func(string) (figures, error) {
		// The streams stay open until the process exits, so that their end is not measured.
		timeout, start := time.After(burstTimeout), time.Now()
		ended := make(chan error, s.clients)
		for stream := range s.clients {
			go func() { ended <- s.watchOnStream(ctx, stream, from, versions) }()
		}
		for range s.clients {
			select {
			case err := <-ended:
				if err != nil {
					return nil, err
				}
			case <-timeout:
				return nil, fmt.Errorf("a watch or an event is still missing after %v", burstTimeout)
			}
		}
		return figures{"seconds": time.Since(start).Seconds()}, nil
	}
	return figures{}, commands{"write": write, "watch": watch}.serve()
}

func (s *store) burstKey(number int) string {
	return fmt.Sprintf("%s%06d", s.prefix, number)
}

// watchOnStream returns when the stream's share of the watches exist, and each has received all versions of its key in order.
func (s *store) watchOnStream(ctx context.Context, number int, from int64, versions int) error {
	stream, err := pb.NewWatchClient(s.connection(number).ActiveConnection()).Watch(ctx)
	if err != nil {
		return err
	}
	var requests []*pb.WatchRequest
	nextVersion := map[string]int64{}
	for key := number; key < s.keys; key += s.clients {
		create := &pb.WatchCreateRequest{Key: []byte(s.burstKey(key)), StartRevision: from}
		requests = append(requests, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
		nextVersion[s.burstKey(key)] = 1
	}
	go func() {
		for _, request := range requests {
			// Recv reports the reason.
			if stream.Send(request) != nil {
				return
			}
		}
	}()
	for pending := len(requests) * (1 + versions); pending > 0; {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.Canceled {
			return fmt.Errorf("a watch was canceled: %s", response.CancelReason)
		}
		if response.Created {
			pending--
		}
		for _, event := range response.Events {
			key := string(event.Kv.Key)
			if event.Kv.Version != nextVersion[key] {
				return fmt.Errorf("a watch received version %d of %s, expected %d", event.Kv.Version, key, nextVersion[key])
			}
			nextVersion[key]++
			pending--
		}
	}
	return nil
}
