package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// resourceWatcher watches one resource with previous values, as an API server's watch cache does.
type resourceWatcher struct {
	resource *resource
	watch    clientv3.WatchChan
	// Only receive writes the revisions. It publishes them by raising the count.
	revisions []int64
	count     atomic.Int64
	newest    atomic.Int64
}

func watchResource(ctx context.Context, client *clientv3.Client, r *resource, fromRevision int64, options ...clientv3.OpOption) (*resourceWatcher, error) {
	options = append(options, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(fromRevision), clientv3.WithCreatedNotify())
	watch := client.Watch(clientv3.WithRequireLeader(ctx), r.prefix, options...)
	if created := <-watch; !created.Created || created.Err() != nil {
		return nil, fmt.Errorf("the watch of %s was not created: %v", r.prefix, created.Err())
	}
	return &resourceWatcher{resource: r, watch: watch}, nil
}

// receive checks responses until the watch ends, and passes each one on.
func (w *resourceWatcher) receive(onResponse func(clientv3.WatchResponse)) error {
	var progress int64
	for response := range w.watch {
		if err := response.Err(); err != nil {
			return err
		}
		if response.IsProgressNotify() {
			progress = max(progress, response.Header.Revision)
		}
		for _, event := range response.Events {
			if !hasValues(event, w.resource.valueBytes) {
				return fmt.Errorf("the %s of revision %d has %d bytes and a previous value of %d bytes, but the objects have %d. The member is at revision %d",
					event.Type, event.Kv.ModRevision, len(event.Kv.Value), len(event.PrevKv.GetValue()), w.resource.valueBytes, response.Header.Revision)
			}
			if event.Kv.ModRevision <= progress {
				return fmt.Errorf("the event of revision %d came after the progress notification of %d", event.Kv.ModRevision, progress)
			}
		}
		onResponse(response)
		for _, event := range response.Events {
			w.revisions = append(w.revisions, event.Kv.ModRevision)
			w.newest.Store(event.Kv.ModRevision)
			w.count.Add(1)
		}
	}
	return errors.New("the watch ended")
}

// hasValues reports whether an event has a value unless it deletes, and a previous value unless it creates.
func hasValues(event *clientv3.Event, size int) bool {
	return (event.Type == clientv3.EventTypeDelete || len(event.Kv.Value) == size) &&
		(event.IsCreate() || len(event.PrevKv.GetValue()) == size)
}

// awaitAll fails unless the watcher receives exactly the acknowledged writes, in order. No write may be in flight.
func (w *resourceWatcher) awaitAll(ctx context.Context) error {
	written := w.resource.writtenRevisions()
	if err := awaitCount(ctx, "events of "+w.resource.prefix, &w.count, int64(len(written))); err != nil {
		return err
	}
	for i, revision := range written {
		if w.revisions[i] != revision {
			return fmt.Errorf("a watcher of %s received revision %d, expected %d", w.resource.prefix, w.revisions[i], revision)
		}
	}
	return nil
}
