package main

import (
	"cmp"
	"fmt"
	"strconv"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// featureLeaseTTL outlasts the benchmark.
const featureLeaseTTL = 3600

// mutex has all clients contend for one lock. Each holder must have been queued after the one before it.
func (f *featureSession) mutex() (featureLoad, error) {
	var mutexes []*concurrency.Mutex
	for worker := range f.Clients {
		id, err := f.grant(f.admin)
		if err != nil {
			return featureLoad{}, err
		}
		session, err := concurrency.NewSession(f.pool[worker%len(f.pool)], concurrency.WithLease(id), concurrency.WithContext(f.ctx))
		if err != nil {
			return featureLoad{}, err
		}
		mutexes = append(mutexes, concurrency.NewMutex(session, f.scratchKey("lock")))
	}
	var lastHolder atomic.Int64
	return repeating(func(call featureCall) error {
		mutex := mutexes[call.worker]
		if err := mutex.Lock(f.ctx); err != nil {
			return err
		}
		isOwner := mutex.IsOwner()
		if queuedAt := isOwner.GetCompare().GetCreateRevision(); lastHolder.Swap(queuedAt) >= queuedAt {
			return fmt.Errorf("the waiter of revision %d got the lock after a later one", queuedAt)
		}
		return mutex.Unlock(f.ctx)
	})
}

// stm increments two of the counters in each transaction. No increment may be lost.
func (f *featureSession) stm() (featureLoad, error) {
	counters := f.scratchEntries(f.Size)
	return featureLoad{
		run: func(call featureCall) error {
			keys := []string{counters[call.IntN(f.Size)].key, counters[call.IntN(f.Size)].key}
			_, err := concurrency.NewSTM(call.client, func(stm concurrency.STM) error {
				for _, key := range keys {
					count, _ := strconv.Atoi(stm.Get(key))
					stm.Put(key, strconv.Itoa(count+1))
				}
				return nil
			}, concurrency.WithAbortContext(f.ctx))
			return err
		},
		verify: func() error {
			response, err := f.admin.Get(f.ctx, f.scratchKey(""), clientv3.WithPrefix())
			if err != nil {
				return err
			}
			sum := 0
			for _, each := range response.Kvs {
				count, _ := strconv.Atoi(string(each.Value))
				sum += count
			}
			return expect("the sum of the counters", sum, 2*f.calls)
		},
	}, nil
}

// leaseCycles grants a lease, attaches a key and revokes the lease.
func (f *featureSession) leaseCycles() (featureLoad, error) {
	return featureLoad{
		run: func(call featureCall) error {
			lease, err := call.client.Grant(f.ctx, featureLeaseTTL)
			if err != nil {
				return err
			}
			put, err := call.client.Put(f.ctx, f.scratchKey(strconv.Itoa(call.number)), f.podValue(call.Rand), clientv3.WithLease(lease.ID))
			if err != nil {
				return err
			}
			revoked, err := call.client.Revoke(f.ctx, lease.ID)
			if err == nil && revoked.Header.Revision <= put.Header.Revision {
				return fmt.Errorf("the revocation of lease %x has deleted no key", lease.ID)
			}
			return err
		},
		verify: func() error {
			return cmp.Or(f.read(f.admin, nil, f.scratchKey(""), clientv3.WithPrefix()), f.checkLeases(f.admin))
		},
	}, nil
}

func (f *featureSession) grants() (featureLoad, error) {
	return featureLoad{
		run: func(call featureCall) error {
			_, err := f.grant(call.client)
			return err
		},
		verify: func() error { return f.checkLeases(f.admin) },
	}, nil
}

func (f *featureSession) leaseLists() (featureLoad, error) {
	err := inParallel(putsPerTransaction, f.Size-len(f.leases), func(int, int) error {
		_, err := f.grant(f.admin)
		return err
	})
	return featureLoad{run: func(call featureCall) error { return f.checkLeases(call.client) }}, err
}

func (f *featureSession) grant(client *clientv3.Client) (clientv3.LeaseID, error) {
	lease, err := client.Grant(f.ctx, featureLeaseTTL)
	if err != nil {
		return 0, err
	}
	f.lock.Lock()
	defer f.lock.Unlock()
	f.leases[lease.ID] = true
	return lease.ID, expect("the lease's TTL", lease.TTL, featureLeaseTTL)
}

func (f *featureSession) checkLeases(client *clientv3.Client) error {
	response, err := client.Leases(f.ctx)
	if err != nil {
		return err
	}
	for _, lease := range response.Leases {
		if !f.leases[lease.ID] {
			return fmt.Errorf("the list has the unknown lease %x", lease.ID)
		}
	}
	return expect("the number of leases", len(response.Leases), len(f.leases))
}
