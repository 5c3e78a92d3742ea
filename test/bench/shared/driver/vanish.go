package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// acknowledgmentSlack is how much later than its renewal an agent may have seen an acknowledgment.
const acknowledgmentSlack = 2 * time.Second

// vanish closes all agents' sockets without a revocation, and waits until their keys are gone. A lease counts as lost if
// it expires early, and an event as missed if the controller's watch does not report the deletion of a key.
func (c *crowd) vanish(string) (figures, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*servedTimeout)
	defer cancel()
	before, err := c.controller.Get(ctx, agentPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	deletions := c.watchDeletions(ctx, before.Header.Revision+1)
	start := time.Now()
	c.closeAgents()
	// Closing the sockets has failed the calls that were under way.
	c.failedCalls.Store(0)
	if err := c.awaitNoKeys(ctx); err != nil {
		return nil, err
	}
	elapsed := time.Since(start)
	var keys []string
	for _, kv := range before.Kvs {
		keys = append(keys, string(kv.Key))
	}
	missed := awaitEach(keys, eventTimeout, func(key string) bool {
		_, isReported := deletions.Load(key)
		return isReported
	})
	for _, a := range c.agents {
		deletedAt, isDeleted := deletions.Load(a.key)
		if isDeleted && a.isRenewedSince(deletedAt.(time.Time).Add(acknowledgmentSlack-crowdLeaseTTL)) {
			c.lostLeases.Add(1)
		}
	}
	return figures{
		"lostLeases":     float64(c.lostLeases.Load()),
		"missedEvents":   float64(missed),
		"failedCalls":    float64(c.failedCalls.Load()),
		"expiredSeconds": elapsed.Seconds(),
	}, nil
}

// watchDeletions returns a map that gets the time at which each key's deletion is reported.
func (c *crowd) watchDeletions(ctx context.Context, from int64) *sync.Map {
	var deletions sync.Map
	responses := c.controller.Watch(ctx, agentPrefix, clientv3.WithPrefix(), clientv3.WithRev(from), clientv3.WithFilterPut())
	go func() {
		for response := range responses {
			for _, event := range response.Events {
				deletions.Store(string(event.Kv.Key), time.Now())
			}
		}
	}()
	return &deletions
}

// closeAgents closes the sockets first, so that the members get no orderly end of the streams.
func (c *crowd) closeAgents() {
	c.addresses.Store(nil)
	for _, a := range c.agents {
		if socket := a.socket.Load(); socket != nil {
			(*socket).Close()
		}
	}
	c.stopAgents()
	for _, a := range c.agents {
		a.client.Close()
	}
}

func (c *crowd) awaitNoKeys(ctx context.Context) error {
	for ; ; time.Sleep(2 * probeEvery) {
		response, err := retry(ctx, &c.failedCalls, func(ctx context.Context) (*clientv3.GetResponse, error) {
			return c.controller.Get(ctx, agentPrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
		})
		if err != nil {
			return fmt.Errorf("the agents' keys have not expired: %w", err)
		}
		if response.Count == 0 {
			return nil
		}
	}
}
