package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

const (
	agentPrefix  = "/crowd/agents/"
	sharedPrefix = "/crowd/shared/"
	sharedKeys   = 10
	// servedTimeout equals SERVED_TIMEOUT_SECONDS in test/bench/crowd/sizes.ts.
	servedTimeout = time.Minute
	// eventTimeout is how long after the end of a phase an event may arrive without counting as missed.
	eventTimeout = 10 * time.Second
	probeEvery   = 50 * time.Millisecond
)

// crowd is a set of agents behind a load balancer, and a controller that changes their shared prefix at a fixed rate.
type crowd struct {
	*store
	factory    *clientFactory
	controller *clientv3.Client
	agents     []*agent
	changes    acknowledgedWrites
	// alive ends when the agents vanish.
	alive      context.Context
	stopAgents context.CancelFunc
	// servedAt is when the agents were last found to be served.
	servedAt time.Time

	// addresses are the members that get new connections. It is nil once the agents have vanished.
	addresses atomic.Pointer[[]string]
	dials     atomic.Int64
	// These counters cover the current phase.
	lostLeases, failedCalls, connections, operations atomic.Int64
}

// runCrowd serves the commands of test/bench/crowd/run-crowd.ts.
func (s *store) runCrowd() (err error) {
	c := &crowd{store: s}
	c.alive, c.stopAgents = context.WithCancel(context.Background())
	if c.factory, err = s.newClientFactory(); err != nil {
		return err
	}
	if c.controller, err = c.factory.connect(c.factory.endpoints); err != nil {
		return err
	}
	c.route(s.endpoint)
	return commands{
		"route":     c.route,
		"connect":   c.connectAgents,
		"recover":   c.awaitRecovery,
		"end-phase": c.endPhase,
		"vanish":    c.vanish,
		"leave":     c.leave,
	}.serve()
}

// route sets the members that get new connections. The agents' dialer thus acts as a Kubernetes Service, without the CPU
// time of a proxy.
func (c *crowd) route(endpoints string) (figures, error) {
	addresses := strings.Split(strings.ReplaceAll(endpoints, "https://", ""), ",")
	c.addresses.Store(&addresses)
	return figures{}, nil
}

// connectAgents starts all agents at once, and waits until they are served.
func (c *crowd) connectAgents(string) (figures, error) {
	c.change(c.alive, 0, time.Now())
	for number := range c.clients {
		a := &agent{crowd: c, key: fmt.Sprintf("%s%06d", agentPrefix, number), moved: make(chan struct{}, 1)}
		a.nextUpdate = time.Now().Add(keyUpdateEvery * time.Duration(number) / time.Duration(c.clients))
		var err error
		if a.client, err = c.factory.connect(c.factory.endpoints[:1], grpc.WithContextDialer(a.dial)); err != nil {
			return nil, err
		}
		c.agents = append(c.agents, a)
	}
	go func() {
		if err := atFixedRate(c.alive, c.rate, stepTimeout, c.change); c.alive.Err() == nil {
			log.Fatalf("the changes of the shared prefix ended: %v", err)
		}
	}()
	start := time.Now()
	for _, a := range c.agents {
		go a.run(c.alive)
	}
	return c.awaitServed(start, 0), nil
}

// change writes a key of the shared prefix. It does not retry, so that the rate stays fixed.
func (c *crowd) change(ctx context.Context, number int, _ time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, crowdCallTimeout)
	defer cancel()
	if response, err := c.controller.Put(ctx, fmt.Sprint(sharedPrefix, number%sharedKeys), c.newValue()); err == nil {
		c.changes.add(response.Header.Revision)
	} else if c.alive.Err() == nil {
		c.failedCalls.Add(1)
	}
	return nil
}

// awaitRecovery follows a fault. It makes one more change as soon as the cluster has a leader, so that the time does not
// depend on when the next regular change is due.
func (c *crowd) awaitRecovery(string) (figures, error) {
	start := time.Now()
	revision, err := c.firstReadRevision()
	if err != nil {
		return nil, err
	}
	go c.change(c.alive, 0, time.Now())
	return c.awaitServed(start, revision), nil
}

// firstReadRevision starts linearizable reads until one succeeds, because a read can wait for a lost leader for seconds.
func (c *crowd) firstReadRevision() (int64, error) {
	ctx, cancel := context.WithTimeout(c.alive, servedTimeout)
	defer cancel()
	revisions := make(chan int64)
	for {
		go func() {
			if response, err := c.controller.Get(ctx, writerKey); err == nil {
				select {
				case revisions <- response.Header.Revision:
				case <-ctx.Done():
				}
			}
		}()
		select {
		case revision := <-revisions:
			return revision, nil
		case <-ctx.Done():
			return 0, errors.New("the cluster serves no reads")
		case <-time.After(probeEvery):
		}
	}
}

func (c *crowd) awaitServed(start time.Time, revision int64) figures {
	unserved := awaitEach(c.agents, servedTimeout-time.Since(start), func(a *agent) bool { return a.isServed(revision) })
	c.servedAt = time.Now()
	return figures{"servedSeconds": c.servedAt.Sub(start).Seconds(), "unservedAgents": float64(unserved)}
}

// endPhase waits until every lease has been renewed or replaced since the last fault, so that a loss counts in the phase
// that caused it. It then waits for the events of the phase's writes, and returns the counters.
func (c *crowd) endPhase(string) (figures, error) {
	awaitEach(c.agents, 2*crowdLeaseTTL, func(a *agent) bool { return a.isRenewedSince(c.servedAt) })
	changes := c.changes.take()
	written := map[*agent][]int64{}
	for _, a := range c.agents {
		written[a] = a.written.take()
	}
	missing := func(a *agent) int { return a.shared.missing(changes) + a.own.missing(written[a]) }
	awaitEach(c.agents, eventTimeout, func(a *agent) bool { return missing(a) == 0 })
	missed := 0
	for _, a := range c.agents {
		missed += missing(a)
	}
	return figures{
		"lostLeases":   float64(c.lostLeases.Swap(0)),
		"missedEvents": float64(missed),
		"failedCalls":  float64(c.failedCalls.Swap(0)),
		"connections":  float64(c.connections.Swap(0)),
		"operations":   float64(c.operations.Swap(0)),
	}, nil
}

// leave revokes the leases, so that they do not expire during the next measurement.
func (c *crowd) leave(string) (figures, error) {
	c.stopAgents()
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	for _, a := range c.agents {
		if last := a.registration.Load(); last != nil {
			if _, err := c.controller.Revoke(ctx, last.lease); err != nil {
				return nil, err
			}
		}
	}
	return figures{}, nil
}
