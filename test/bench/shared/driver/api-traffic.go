package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// The counts, shares and sizes in this file are those of a trace of Kubernetes 1.34 with its controllers and scheduler.
const (
	watchedResources = 57
	updatesPerGet    = 8
	// otherCallsPer100Writes counts health checks, reads of the current revision and progress requests.
	otherCallsPer100Writes = 32
	podsPerReplicaSet      = 15
)

// apiObjects are the resources of an API server. The store's key count is the number of pods.
type apiObjects struct {
	leases, pods, replicaSets, events *resource
	// watched has every resource with a watch cache. Most of them never change, and events have none.
	watched []*resource
}

func (s *store) apiObjects() apiObjects {
	o := apiObjects{
		leases:      s.newResource("/registry/leases/kube-node-lease/", max(1, s.keys/podsPerNode), 508),
		pods:        s.newResource(prefix, s.keys, 4300),
		replicaSets: s.newResource("/registry/replicasets/default/", max(1, s.keys/podsPerReplicaSet), 3700),
		events:      s.newResource("/registry/events/", 0, 740),
	}
	o.pods.key = podKey
	o.watched = []*resource{o.leases, o.pods, o.replicaSets}
	for len(o.watched) < watchedResources {
		o.watched = append(o.watched, s.newResource(fmt.Sprintf("/registry/resource-%d/", len(o.watched)), 0, 0))
	}
	return o
}

func (s *store) apiServersFill(ctx context.Context) (figures, error) {
	o := s.apiObjects()
	return fillResources(ctx, []*resource{o.leases, o.pods, o.replicaSets})
}

// apiTraffic is what real API servers send. There is one for each endpoint, and they share the requests in rotation.
type apiTraffic struct {
	*steadyLoad
	apiObjects
	servers []*apiServer
	// namespace holds the pods and events that this run creates. No list reads it, and no earlier run has used it.
	namespace                           string
	updates, createdEvents, createdPods atomic.Int64
	// podsToDelete has the created pods, so that the number of pods stays the same.
	podsToDelete chan createdPod
}

type createdPod struct {
	key      string
	revision int64
}

func (s *store) runAPIServers(ctx context.Context) (figures, error) {
	return s.runSteadily(ctx, (*steadyLoad).startAPITraffic)
}

func (l *steadyLoad) startAPITraffic(ctx context.Context) (steadyTraffic, error) {
	revision, err := l.currentRevision(ctx)
	if err != nil {
		return steadyTraffic{}, err
	}
	t := &apiTraffic{
		steadyLoad:   l,
		apiObjects:   l.apiObjects(),
		namespace:    fmt.Sprintf("run-%d/", revision),
		podsToDelete: make(chan createdPod, maxInFlight),
	}
	for endpoint := range strings.SplitSeq(l.endpoint, ",") {
		server, err := l.startAPIServer(ctx, endpoint, t.apiObjects, revision)
		if err != nil {
			return steadyTraffic{}, err
		}
		t.servers = append(t.servers, server)
	}
	// etcd sends no progress notification to a watch until the store has reached its start revision.
	if _, err := l.connection(0).Put(ctx, writerKey, "x"); err != nil {
		return steadyTraffic{}, err
	}
	return steadyTraffic{update: t.write, addFigures: t.countExpiredEvents, sideLoads: []sideLoad{
		l.namespaceLists(t.pods, l.listRate, func(number int) *clientv3.Client { return t.server(number).clients[t.pods] }),
		{"a read or a progress request", l.rate * otherCallsPer100Writes / 100, t.otherCall},
	}}, nil
}

func (t *apiTraffic) server(number int) *apiServer {
	return t.servers[number%len(t.servers)]
}

// write sends one of a cycle of 100 writes: 81 updates, 18 creates and a delete. The factor 37 spreads each kind over the cycle.
// The trace does not divide the updates by resource, so the 40 of leases, 35 of pods and 6 of ReplicaSets are an estimate.
func (t *apiTraffic) write(ctx context.Context, number int, due time.Time) (int, error) {
	server := t.server(number)
	switch slot := number * 37 % 100; {
	case slot == 0:
		return t.pods.valueBytes, t.createPod(ctx, server, due)
	case slot == 50:
		return 0, t.deletePod(ctx, server)
	case slot < 18:
		return t.events.valueBytes, t.createEvent(ctx, server, due)
	case slot < 59:
		return t.updateAny(ctx, server, t.leases, due)
	case slot < 94:
		return t.updateAny(ctx, server, t.pods, due)
	default:
		return t.updateAny(ctx, server, t.replicaSets, due)
	}
}

func (t *apiTraffic) updateAny(ctx context.Context, server *apiServer, r *resource, due time.Time) (int, error) {
	key, parts := r.key(rand.IntN(r.keys)), &t.period.Load().parts
	if t.updates.Add(1)%updatesPerGet == 0 {
		return r.valueBytes, r.update(ctx, server.clients[r], key, due, parts)
	}
	return r.valueBytes, server.updateFromCache(ctx, r, key, due, parts)
}

func (t *apiTraffic) createEvent(ctx context.Context, server *apiServer, due time.Time) error {
	lease, err := server.eventLease(ctx, t.events)
	if err == nil {
		_, err = server.create(ctx, t.events, t.newKey(t.events, &t.createdEvents), due, lease)
	}
	return err
}

func (t *apiTraffic) createPod(ctx context.Context, server *apiServer, due time.Time) error {
	key := t.newKey(t.pods, &t.createdPods)
	revision, err := server.create(ctx, t.pods, key, due, clientv3.NoLease)
	if err == nil {
		t.podsToDelete <- createdPod{key, revision}
	}
	return err
}

func (t *apiTraffic) deletePod(ctx context.Context, server *apiServer) error {
	select {
	case pod := <-t.podsToDelete:
		return server.delete(ctx, t.pods, pod.key, pod.revision)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t *apiTraffic) newKey(r *resource, created *atomic.Int64) string {
	return fmt.Sprintf("%s%s%016x", r.prefix, t.namespace, keyID(int(created.Add(1))))
}

// otherCall sends one of a cycle of 16 calls: 3 health checks, a read of the current revision and 12 progress requests.
// A watch cache makes the last two when a consistent read waits for it.
func (t *apiTraffic) otherCall(ctx context.Context, number int, _ time.Time) (err error) {
	server, r := t.server(number), t.watched[rand.IntN(len(t.watched))]
	switch number % 16 {
	case 0, 5, 10:
		_, err = server.health.Get(ctx, "/registry/health")
	case 13:
		_, err = server.clients[r].Get(ctx, r.prefix, clientv3.WithLimit(1))
	default:
		// The client picks the stream by the context's metadata, which must therefore be that of the watch.
		err = server.clients[r].RequestProgress(clientv3.WithRequireLeader(ctx))
	}
	return err
}

// countExpiredEvents adds the number of this run's events that are gone, including those from before the measured time.
func (t *apiTraffic) countExpiredEvents(ctx context.Context, result figures) error {
	left, err := t.connection(0).Get(ctx, t.events.prefix+t.namespace, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err == nil {
		result["expiredEvents"] = float64(t.createdEvents.Load() - left.Count)
	}
	return err
}
