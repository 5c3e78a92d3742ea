package main

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// keyUpdateEvery equals KEY_UPDATE_SECONDS in test/bench/crowd/sizes.ts.
const keyUpdateEvery = 30 * time.Second

// agent is one node's client: a connection, a lease, a key under that lease, a watch of that key, and a watch of the
// shared prefix. It writes its key regularly and after each reconnection, and it replaces a lease that it has lost.
type agent struct {
	crowd  *crowd
	client *clientv3.Client
	key    string
	// nextUpdate is when the key is written again.
	nextUpdate time.Time
	// moved asks for a write of the key.
	moved       chan struct{}
	own, shared receivedEvents
	written     acknowledgedWrites

	socket       atomic.Pointer[net.Conn]
	registration atomic.Pointer[registration]
	renewedAt    atomic.Pointer[time.Time]
	// deletedAt is the revision at which the key was last deleted.
	deletedAt atomic.Int64
}

// registration is the last acknowledged write of an agent's key under its current lease.
type registration struct {
	lease    clientv3.LeaseID
	revision int64
	socket   *net.Conn
}

// dial connects to the next of the members that get new connections.
func (a *agent) dial(ctx context.Context, _ string) (net.Conn, error) {
	addresses := a.crowd.addresses.Load()
	if addresses == nil {
		return nil, net.ErrClosed
	}
	address := (*addresses)[int(a.crowd.dials.Add(1))%len(*addresses)]
	socket, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err == nil {
		a.socket.Store(&socket)
		a.crowd.connections.Add(1)
	}
	return socket, err
}

// run lists and watches as an informer does, and then holds a lease until the context ends.
func (a *agent) run(ctx context.Context) {
	list, err := retry(ctx, &a.crowd.failedCalls, func(ctx context.Context) (*clientv3.GetResponse, error) {
		return a.client.Get(ctx, sharedPrefix, clientv3.WithPrefix())
	})
	if err != nil {
		return
	}
	a.watch(ctx, &a.shared, list.Header.Revision, sharedPrefix, clientv3.WithPrefix())
	a.watch(ctx, &a.own, list.Header.Revision, a.key)
	for {
		a.holdLease(ctx)
		if ctx.Err() != nil {
			return
		}
		a.registration.Store(nil)
		a.crowd.lostLeases.Add(1)
	}
}

// watch leaves resuming to the client. If a member cancels the watch, its later events count as missed.
func (a *agent) watch(ctx context.Context, received *receivedEvents, after int64, key string, options ...clientv3.OpOption) {
	received.startAfter(after)
	responses := a.client.Watch(ctx, key, append(options, clientv3.WithRev(after+1))...)
	go func() {
		for response := range responses {
			for _, event := range response.Events {
				if event.Type == clientv3.EventTypeDelete {
					a.deletedAt.Store(event.Kv.ModRevision)
				}
				received.add(event.Kv.ModRevision)
			}
			a.crowd.operations.Add(int64(len(response.Events)))
			if a.hasMoved() {
				select {
				case a.moved <- struct{}{}:
				default:
				}
			}
		}
	}()
}

// holdLease returns when the lease is lost or the context ends.
func (a *agent) holdLease(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	lease, renewals, err := keepNewLeaseAlive(ctx, a.client, &a.crowd.failedCalls)
	if err != nil {
		return
	}
	attachedAt, err := a.register(ctx, lease)
	update := time.NewTimer(time.Until(a.nextUpdate))
	defer update.Stop()
	for err == nil && a.deletedAt.Load() < attachedAt {
		select {
		case _, isAlive := <-renewals:
			if !isAlive {
				return
			}
			now := time.Now()
			a.renewedAt.Store(&now)
			a.crowd.operations.Add(1)
		case <-a.moved:
			if a.hasMoved() {
				_, err = a.register(ctx, lease)
			}
		case <-update.C:
			// An update that was due while the agent had no lease is left out, so that the rate stays even.
			if time.Since(a.nextUpdate) < time.Second {
				_, err = a.register(ctx, lease)
			}
			a.nextUpdate = a.nextUpdate.Add(keyUpdateEvery)
			update.Reset(time.Until(a.nextUpdate))
		}
	}
}

// register writes the key, and returns the revision.
func (a *agent) register(ctx context.Context, lease clientv3.LeaseID) (int64, error) {
	response, err := retry(ctx, &a.crowd.failedCalls, func(ctx context.Context) (*clientv3.PutResponse, error) {
		return a.client.Put(ctx, a.key, a.crowd.newValue(), clientv3.WithLease(lease))
	})
	if err != nil {
		return 0, err
	}
	a.written.add(response.Header.Revision)
	a.registration.Store(&registration{lease, response.Header.Revision, a.socket.Load()})
	a.crowd.operations.Add(1)
	return response.Header.Revision, nil
}

// hasMoved reports whether the agent has reconnected since it last wrote its key.
func (a *agent) hasMoved() bool {
	last := a.registration.Load()
	return last != nil && last.socket != a.socket.Load()
}

// isServed reports whether the shared watch has passed a revision, and the own watch has reported a write of the key
// through the current connection.
func (a *agent) isServed(revision int64) bool {
	last := a.registration.Load()
	return a.shared.newest() > revision && last != nil && last.socket == a.socket.Load() && a.own.newest() >= last.revision
}

func (a *agent) isRenewedSince(since time.Time) bool {
	renewedAt := a.renewedAt.Load()
	return renewedAt != nil && renewedAt.After(since)
}
