package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const fanOutKey = "/fan-out"

// fanOut gives -clients watchers of one key a connection each. The command "put RATE SECONDS" writes that key at a fixed
// rate, and waits until every watcher has every event.
func (s *store) fanOut() error {
	factory, err := s.newClientFactory()
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	writer, err := factory.connect(factory.endpoints)
	if err != nil {
		return err
	}
	if _, err := writer.Put(ctx, fanOutKey, s.newValue()); err != nil {
		return err
	}
	var received atomic.Int64
	for range s.clients {
		client, err := factory.connect(factory.endpoints)
		if err != nil {
			return err
		}
		watch := client.Watch(ctx, fanOutKey, clientv3.WithCreatedNotify())
		if created := <-watch; !created.Created {
			return fmt.Errorf("a watch was not created: %v", created.Err())
		}
		go func() {
			for response := range watch {
				received.Add(int64(len(response.Events)))
			}
			fail(fmt.Errorf("a watch ended"))
		}()
	}
	put := func(argument string) (figures, error) {
		var rate, seconds int
		if _, err := fmt.Sscan(argument, &rate, &seconds); err != nil {
			return nil, err
		}
		received.Store(0)
		err := atFixedRate(ctx, rate, time.Duration(seconds)*time.Second, func(ctx context.Context, _ int, _ time.Time) error {
			_, err := writer.Put(ctx, fanOutKey, s.newValue())
			return err
		})
		if err != nil {
			return nil, err
		}
		events := rate * seconds * s.clients
		return figures{"operations": float64(events)}, awaitCount(ctx, "events", &received, int64(events))
	}
	return commands{"put": put}.serve()
}
