package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
)

// kube-apiserver shares a lease between events until it has enough of them or is too old, and adds that age to its TTL.
// These limits are far below its defaults, so that 1% of the calls are grants and leases expire from the warm-up's end on.
const (
	eventsPerLease = 14
	leaseReuse     = 5 * time.Second
	eventTTL       = 10 * time.Second
)

// apiServer uses one member as kube-apiserver does. It has a connection for each resource, and one for health checks.
type apiServer struct {
	clients map[*resource]*clientv3.Client
	health  *clientv3.Client
	// cachedRevisions is the watch cache. It has the newest revision that the watches have received for each key.
	cachedRevisions sync.Map

	leaseMutex  sync.Mutex
	lease       clientv3.LeaseID
	leaseEvents int
	leaseStart  time.Time
}

// startAPIServer connects, fills the watch cache at a revision, and watches from there.
func (l *steadyLoad) startAPIServer(ctx context.Context, endpoint string, objects apiObjects, revision int64) (*apiServer, error) {
	config := apiServerConfig([]string{endpoint})
	config.MaxUnaryRetries = l.attempts
	a := &apiServer{clients: map[*resource]*clientv3.Client{}}
	var err error
	if config.TLS, err = l.clientTLS(); err != nil {
		return nil, err
	}
	if a.health, err = clientv3.New(config); err != nil {
		return nil, err
	}
	if a.clients[objects.events], err = clientv3.New(config); err != nil {
		return nil, err
	}
	for _, r := range objects.watched {
		if a.clients[r], err = clientv3.New(config); err != nil {
			return nil, err
		}
		if err := a.fillCache(ctx, r, revision); err != nil {
			return nil, err
		}
		if err := l.watch(ctx, a.clients[r], r, revision+1, a.cache, clientv3.WithProgressNotify()); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// fillCache reads only keys, in pages, so that the start leaves no mark on the member's memory.
func (a *apiServer) fillCache(ctx context.Context, r *resource, revision int64) error {
	toEnd := clientv3.WithRange(clientv3.GetPrefixRangeEnd(r.prefix))
	for from := r.prefix; ; {
		page, err := a.clients[r].Get(ctx, from, toEnd, clientv3.WithRev(revision), clientv3.WithKeysOnly(), clientv3.WithLimit(pageKeys))
		if err != nil {
			return err
		}
		for _, kv := range page.Kvs {
			a.cache(kv)
			from = string(kv.Key) + "\x00"
		}
		if !page.More {
			return nil
		}
	}
}

func (a *apiServer) cache(kv *mvccpb.KeyValue) {
	a.cachedRevisions.Store(string(kv.Key), kv.ModRevision)
}

// updateFromCache writes without a get. If the cache is behind, the write conflicts and is repeated.
func (a *apiServer) updateFromCache(ctx context.Context, r *resource, key string, due time.Time, parts *updateParts) error {
	revision, ok := a.cachedRevisions.Load(key)
	if !ok {
		return fmt.Errorf("%s is not in the store", key)
	}
	start := time.Now()
	err := r.replace(ctx, a.clients[r], key, revision.(int64), due)
	parts.writes.add(time.Since(start))
	return err
}

// create returns the revision of the new object.
func (a *apiServer) create(ctx context.Context, r *resource, key string, due time.Time, lease clientv3.LeaseID) (int64, error) {
	client := kubernetes.Client{Client: a.clients[r]}
	response, err := client.OptimisticPut(ctx, key, []byte(r.stampedValue(due)), 0, kubernetes.PutOptions{LeaseID: lease})
	if err != nil {
		return 0, err
	}
	if !response.Succeeded {
		return 0, fmt.Errorf("%s exists already", key)
	}
	r.acknowledge(response.Revision)
	return response.Revision, nil
}

func (a *apiServer) delete(ctx context.Context, r *resource, key string, revision int64) error {
	client := kubernetes.Client{Client: a.clients[r]}
	response, err := client.OptimisticDelete(ctx, key, revision, kubernetes.DeleteOptions{GetOnFailure: true})
	if err != nil {
		return err
	}
	if !response.Succeeded {
		return fmt.Errorf("%s no longer has revision %d", key, revision)
	}
	r.acknowledge(response.Revision)
	return nil
}

// eventLease returns the lease for one more event. Other events wait during a grant, as in kube-apiserver.
func (a *apiServer) eventLease(ctx context.Context, events *resource) (clientv3.LeaseID, error) {
	a.leaseMutex.Lock()
	defer a.leaseMutex.Unlock()
	if now := time.Now(); a.leaseEvents == eventsPerLease || now.Sub(a.leaseStart) > leaseReuse {
		granted, err := a.clients[events].Grant(ctx, int64((eventTTL + leaseReuse).Seconds()))
		if err != nil {
			return 0, err
		}
		a.lease, a.leaseEvents, a.leaseStart = granted.ID, 0, now
	}
	a.leaseEvents++
	return a.lease, nil
}
