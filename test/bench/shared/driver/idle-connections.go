package main

import (
	"context"
	"sync"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// holdConnections opens -keys connections, -clients at a time, and makes one serializable read on each. They then stay
// open and idle until the standard input closes.
func (s *store) holdConnections() error {
	factory, err := s.newClientFactory()
	if err != nil {
		return err
	}
	open := func(string) (figures, error) {
		ctx, fail := context.WithCancelCause(context.Background())
		defer fail(nil)
		var started atomic.Int64
		var openers sync.WaitGroup
		for range s.clients {
			openers.Add(1)
			go func() {
				defer openers.Done()
				for ctx.Err() == nil && int(started.Add(1)) <= s.keys {
					if err := factory.openAndRead(ctx); err != nil {
						fail(err)
					}
				}
			}()
		}
		openers.Wait()
		return figures{}, context.Cause(ctx)
	}
	return commands{"open": open}.serve()
}

func (f *clientFactory) openAndRead(ctx context.Context) error {
	client, err := f.connect(f.endpoints)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	_, err = client.Get(ctx, writerKey, clientv3.WithSerializable())
	return err
}
