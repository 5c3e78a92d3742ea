package main

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const listsPerSecond = 1

// longTTL, in seconds, outlasts the run.
const longTTL = 24 * 60 * 60

// plainTraffic is a simple model of Kubernetes, for the benchmarks whose subject is a large store or another tenant.
// Every update begins with a get. Each of the store's connections has three watches, and the events share one lease.
type plainTraffic struct {
	*steadyLoad
	objects       resources
	eventLease    clientv3.LeaseID
	createdEvents atomic.Int64
}

func (s *store) steady(ctx context.Context) (figures, error) {
	return s.runSteadily(ctx, (*steadyLoad).startPlainTraffic)
}

func (l *steadyLoad) startPlainTraffic(ctx context.Context) (steadyTraffic, error) {
	lease, err := l.connection(0).Grant(ctx, longTTL)
	if err != nil {
		return steadyTraffic{}, err
	}
	t := &plainTraffic{steadyLoad: l, objects: l.resources(), eventLease: lease.ID}
	t.createdEvents.Store(int64(l.from))
	revision, err := l.currentRevision(ctx)
	if err != nil {
		return steadyTraffic{}, err
	}
	for _, client := range l.connections {
		for _, each := range t.objects.watched() {
			if err := l.watch(ctx, client, each, revision+1, func(*mvccpb.KeyValue) {}); err != nil {
				return steadyTraffic{}, err
			}
		}
	}
	return steadyTraffic{update: t.updateOnce, sideLoads: []sideLoad{
		l.namespaceLists(t.objects.pods, listsPerSecond, l.connection),
		{"an update of a large object", l.largeRate, t.updateLargeOnce},
	}}, nil
}

func (t *plainTraffic) updateOnce(ctx context.Context, number int, due time.Time) (int, error) {
	client, r := t.connection(number), t.objects.forUpdate(number)
	if r == t.objects.events {
		return r.valueBytes, r.create(ctx, client, r.key(int(t.createdEvents.Add(1))), due, t.eventLease)
	}
	return r.valueBytes, r.update(ctx, client, r.key(rand.IntN(r.keys)), due, &t.period.Load().parts)
}

func (t *plainTraffic) updateLargeOnce(ctx context.Context, number int, due time.Time) error {
	samples, r := t.period.Load(), t.objects.large
	err := r.update(ctx, t.connection(number), r.key(rand.IntN(r.keys)), due, &updateParts{})
	samples.largeUpdates.add(time.Since(due))
	samples.valueBytes.Add(int64(r.valueBytes))
	return err
}
