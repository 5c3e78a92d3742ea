package main

import (
	"context"
	"errors"
	"log"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	shortLeasePrefix = "/short-leases/"
	shortLeaseTTL    = 3 * time.Second
	// renewalTimeout is short, so that a renewal that a fault has blocked does not hide an early expiry by succeeding later.
	renewalTimeout = time.Second
)

// renewalTimes returns the times after its grant at which a lease is renewed.
var renewalTimes = map[string]func(number int) []time.Duration{
	// One renewal, from 300 ms before the expiry to 600 ms after it. The leader may be revoking the lease by then.
	"late": func(number int) []time.Duration {
		return []time.Duration{shortLeaseTTL + time.Duration(number%7*150-300)*time.Millisecond}
	},
	// Renewals in the first two election timeouts, in which a leader that is cut off may not have stepped down.
	"early": func(int) []time.Duration {
		return []time.Duration{600 * time.Millisecond, 1000 * time.Millisecond, 1400 * time.Millisecond, 1800 * time.Millisecond}
	},
}

// grantShortLeases starts leases at a fixed rate until finish closes, and then waits for their last renewals.
func (h *history) grantShortLeases(ctx context.Context, clients []*clientv3.Client, settings applicationSettings, finish <-chan struct{}) {
	times, ok := renewalTimes[settings.renewal]
	if !ok {
		log.Fatalf("unknown renewal %q", settings.renewal)
	}
	var leases sync.WaitGroup
	ticks := time.Tick(time.Second / time.Duration(settings.shortLeaseRate))
	for number := 0; ; number++ {
		select {
		case <-ticks:
			leases.Add(1)
			go func() {
				defer leases.Done()
				member := number % len(clients)
				if settings.leasesOnFirst {
					member = 0
				}
				h.holdShortLease(ctx, clients[member], clients[(member+1)%len(clients)], number, times(number))
			}()
		case <-finish:
			leases.Wait()
			h.add(record{"kind": "renewals-ended"})
			return
		}
	}
}

// holdShortLease grants a lease with one key, renews it at the given times, and then lets it expire.
// It records only what a member has acknowledged, because a failed call promises nothing.
func (h *history) holdShortLease(ctx context.Context, client, writer *clientv3.Client, number int, times []time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, historyCallTimeout)
	defer cancel()
	sentMs := monotonicMs()
	lease, err := client.Grant(ctx, int64(shortLeaseTTL.Seconds()))
	if err != nil {
		return
	}
	granted := time.Now()
	h.add(record{"kind": "granted", "lease": number, "sentMs": sentMs, "ttlSeconds": lease.TTL})
	var renewals sync.WaitGroup
	for _, after := range times {
		renewals.Add(1)
		time.AfterFunc(time.Until(granted.Add(after)), func() {
			defer renewals.Done()
			h.renewOnce(ctx, client, number, lease.ID)
		})
	}
	// Another client writes the key, because a leader that is cut off renews the lease but commits nothing.
	if _, err := writer.Put(ctx, shortLeasePrefix+strconv.Itoa(number), "value", clientv3.WithLease(lease.ID)); err == nil {
		h.add(record{"kind": "attached", "lease": number})
	}
	renewals.Wait()
}

func (h *history) renewOnce(ctx context.Context, client *clientv3.Client, number int, id clientv3.LeaseID) {
	ctx, cancel := context.WithTimeout(ctx, renewalTimeout)
	defer cancel()
	sentMs := monotonicMs()
	if renewal, err := client.KeepAliveOnce(ctx, id); err == nil {
		h.add(record{"kind": "renewed", "lease": number, "sentMs": sentMs, "ttlSeconds": renewal.TTL})
	}
}

// watchDeletions records when a member reports that the key of a short lease is gone. It returns when the watch is open.
func (h *history) watchDeletions(ctx context.Context, client *clientv3.Client, member int) error {
	responses := client.Watch(ctx, shortLeasePrefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	if created := <-responses; !created.Created {
		return errors.Join(errors.New("the watch of the short leases did not start"), created.Err())
	}
	go func() {
		reason := errors.New("the channel closed")
		for response := range responses {
			if response.Err() != nil {
				reason = response.Err()
			}
			for _, event := range response.Events {
				number, _ := strconv.Atoi(strings.TrimPrefix(string(event.Kv.Key), shortLeasePrefix))
				if event.Type == clientv3.EventTypeDelete {
					h.add(record{"kind": "deleted", "lease": number})
				}
			}
		}
		h.add(record{"kind": "busy-watch-ended", "member": member}.withError(reason))
	}()
	return nil
}
