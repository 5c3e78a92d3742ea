package main

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// renewedLeases is a set of leases that a few clients keep alive. A lost lease is not replaced.
type renewedLeases struct {
	clients               []*clientv3.Client
	leases                []*renewedLease
	renewals, failedCalls atomic.Int64
}

type renewedLease struct {
	id clientv3.LeaseID
	// isAbandoned says that the client has stopped renewing the lease.
	isAbandoned atomic.Bool
	isCounted   bool
}

// renewLeases keeps -keys leases alive on -clients connections.
func (s *store) renewLeases() error {
	factory, err := s.newClientFactory()
	if err != nil {
		return err
	}
	r := &renewedLeases{}
	for range s.clients {
		client, err := factory.connect(factory.endpoints)
		if err != nil {
			return err
		}
		r.clients = append(r.clients, client)
	}
	return commands{
		"grant":    func(string) (figures, error) { return figures{}, r.grant(s.keys) },
		"renewals": func(string) (figures, error) { return figures{"operations": float64(r.renewals.Swap(0))}, nil },
		"losses":   r.countLosses,
	}.serve()
}

// grant has each client grant its share of the leases, one after another.
func (r *renewedLeases) grant(count int) error {
	ctx, fail := context.WithCancelCause(context.Background())
	timeout := time.AfterFunc(servedTimeout, func() { fail(context.DeadlineExceeded) })
	defer timeout.Stop()
	r.leases = make([]*renewedLease, count)
	var grants sync.WaitGroup
	for first, client := range r.clients {
		grants.Add(1)
		go func() {
			defer grants.Done()
			for number := first; number < count; number += len(r.clients) {
				id, renewals, err := keepNewLeaseAlive(ctx, client, &r.failedCalls)
				if err != nil {
					fail(err)
					return
				}
				lease := &renewedLease{id: id}
				r.leases[number] = lease
				go func() {
					for range renewals {
						r.renewals.Add(1)
					}
					lease.isAbandoned.Store(true)
				}()
			}
		}()
	}
	grants.Wait()
	return context.Cause(ctx)
}

// countLosses counts the leases that, since its last call, their client has abandoned or the member has stopped listing.
func (r *renewedLeases) countLosses(string) (figures, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	response, err := retry(ctx, &r.failedCalls, r.clients[0].Leases)
	if err != nil {
		return nil, err
	}
	isListed := map[clientv3.LeaseID]bool{}
	for _, lease := range response.Leases {
		isListed[lease.ID] = true
	}
	lost := 0
	for _, lease := range r.leases {
		if !lease.isCounted && (lease.isAbandoned.Load() || !isListed[lease.id]) {
			lease.isCounted = true
			lost++
		}
	}
	return figures{"lostLeases": float64(lost), "failedCalls": float64(r.failedCalls.Swap(0))}, nil
}
