package main

import (
	"cmp"
	"context"
	"errors"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// eventSource returns the keys of a watch's next response.
type eventSource func() ([]*mvccpb.KeyValue, error)

// replays watches the rewrite of all pods from its start, with the previous values.
func (f *featureSession) replays() (featureLoad, error) {
	previous := map[*entry]*entry{}
	for index, pod := range f.pods {
		previous[pod] = f.beforeRewrite[index]
	}
	return repeating(func(call featureCall) error {
		ctx, cancel := context.WithCancel(f.ctx)
		defer cancel()
		rest := f.shuffled
		for response := range call.client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(f.rewrittenAfter+1), clientv3.WithPrevKV()) {
			if len(response.Events) > len(rest) || response.Err() != nil {
				return cmp.Or(response.Err(), errors.New("the watch has delivered too many events"))
			}
			for index, event := range response.Events {
				if err := cmp.Or(rest[index].check(event.Kv), previous[rest[index]].check(event.PrevKv)); err != nil {
					return err
				}
			}
			if rest = rest[len(response.Events):]; len(rest) == 0 {
				return nil
			}
		}
		return errors.New("the watch has ended before its last event")
	})
}

// watchCreations gives each client one stream. It uses gRPC directly, because etcd's client does not wait for a cancellation.
func (f *featureSession) watchCreations() (_ featureLoad, err error) {
	streams := make([]pb.Watch_WatchClient, f.Clients)
	for worker := range streams {
		if streams[worker], err = pb.NewWatchClient(f.pool[worker%len(f.pool)].ActiveConnection()).Watch(f.ctx); err != nil {
			return featureLoad{}, err
		}
	}
	return repeating(func(call featureCall) error {
		create := &pb.WatchCreateRequest{Key: []byte(f.anyPod(call.Rand).key)}
		created, err := exchange(streams[call.worker], &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
		if err != nil {
			return err
		}
		cancel := &pb.WatchCancelRequest{WatchId: created.WatchId}
		canceled, err := exchange(streams[call.worker], &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: cancel}})
		return cmp.Or(err,
			expect("the flag created", created.Created && !created.Canceled, true),
			expect("the flag canceled", canceled.GetCanceled(), true),
			expect("the canceled watch", canceled.GetWatchId(), created.WatchId))
	})
}

func exchange(stream pb.Watch_WatchClient, request *pb.WatchRequest) (*pb.WatchResponse, error) {
	if err := stream.Send(request); err != nil {
		return nil, err
	}
	return stream.Recv()
}

// events has each watcher on its own connection.
func (f *featureSession) events() (featureLoad, error) {
	clients, err := f.dialMany(f.Size, "")
	if err != nil {
		return featureLoad{}, err
	}
	context.AfterFunc(f.ctx, func() {
		for _, client := range clients {
			client.Close()
		}
	})
	return f.watchedPuts(func(watcher int, key string) (eventSource, error) {
		responses := clients[watcher].Watch(f.ctx, key, clientv3.WithCreatedNotify())
		return func() (found []*mvccpb.KeyValue, _ error) {
			response, isOpen := <-responses
			for _, event := range response.Events {
				found = append(found, event.Kv)
			}
			return found, cmp.Or(response.Err(), expect("the watch's state of being open", isOpen, true))
		}, nil
	})
}

// watchedPuts writes one key directly to the member. Every watcher must receive each write once and in order.
// The load must have one client. The first response of a source confirms its watch.
func (f *featureSession) watchedPuts(watch func(watcher int, key string) (eventSource, error)) (featureLoad, error) {
	watched := f.scratchEntries(1)[0]
	var queues []chan entry
	var undelivered sync.WaitGroup
	failures := make([]error, f.Size)
	for watcher := range f.Size {
		next, err := watch(watcher, watched.key)
		if err == nil {
			_, err = next()
		}
		if err != nil {
			return featureLoad{}, err
		}
		queue := make(chan entry, maxUndeliveredEvents)
		queues = append(queues, queue)
		context.AfterFunc(f.ctx, func() { close(queue) })
		go func() {
			var received []*mvccpb.KeyValue
			for expected := range queue {
				for len(received) == 0 && failures[watcher] == nil {
					received, failures[watcher] = next()
				}
				if failures[watcher] == nil {
					received, failures[watcher] = received[1:], expected.check(received[0])
				}
				undelivered.Done()
			}
		}()
	}
	return featureLoad{
		run: func(call featureCall) error {
			if err := f.putOne(f.admin, watched, f.podValue(call.Rand)); err != nil {
				return err
			}
			undelivered.Add(len(queues))
			for _, queue := range queues {
				queue <- *watched
			}
			return nil
		},
		drain: func() error {
			undelivered.Wait()
			return cmp.Or(failures...)
		},
	}, nil
}

// maxUndeliveredEvents is how far the writer may be ahead of a watcher.
const maxUndeliveredEvents = 1000
