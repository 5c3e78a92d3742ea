package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
)

// watchesPerApplication counts the two quiet watches, and those of Lock, Campaign and Observe.
const watchesPerApplication = 5

// waitingApplication is a client that waits for things that happen only after the faults.
type waitingApplication struct {
	history *history
	client  *clientv3.Client
	number  int
	// owner holds the lock and the leadership for which waiter waits.
	owner, waiter *concurrency.Session
}

// release ends one of an application's waits.
type release func(context.Context) error

// startWaitingApplication returns when all streams of the application are open on its first member.
func (s *store) startWaitingApplication(ctx context.Context, h *history, number int, endpoints []string, finish <-chan struct{}) (err error) {
	streams := newStreamObserver(h, number)
	a := &waitingApplication{history: h, number: number}
	if a.client, err = s.connectToMember(endpoints[number%len(endpoints)], grpc.WithChainStreamInterceptor(streams.intercept)); err != nil {
		return err
	}
	if err = a.keepAlive(ctx, s.keepAliveTTL); err != nil {
		return err
	}
	if a.owner, err = concurrency.NewSession(a.client); err != nil {
		return err
	}
	if a.waiter, err = concurrency.NewSession(a.client); err != nil {
		return err
	}
	var releases []release
	for _, start := range []func(context.Context) (release, error){a.watchQuietly, a.waitForLock, a.campaign} {
		end, err := start(ctx)
		if err != nil {
			return err
		}
		releases = append(releases, end)
	}
	for range watchesPerApplication {
		<-streams.createdWatches
	}
	s.addOtherEndpoints(a.client, endpoints)
	go func() {
		<-finish
		a.add(record{"kind": "releasing"})
		for _, end := range releases {
			if err := end(ctx); err != nil {
				log.Fatalf("application %d cannot end a wait after the faults: %v", number, err)
			}
		}
	}()
	return nil
}

// keepAlive holds a lease with the client's own renewals, and returns after the first one.
func (a *waitingApplication) keepAlive(ctx context.Context, ttl int64) error {
	lease, err := a.client.Grant(ctx, ttl)
	if err != nil {
		return err
	}
	renewals, err := a.client.KeepAlive(ctx, lease.ID)
	if err != nil {
		return err
	}
	<-renewals
	a.add(record{"kind": "keepalive", "id": strconv.FormatInt(int64(lease.ID), 10)})
	go func() {
		for range renewals {
		}
		a.add(record{"kind": "keepalive-ended"})
	}()
	return nil
}

// watchQuietly opens one watch without a start revision, and one with it.
func (a *waitingApplication) watchQuietly(ctx context.Context) (release, error) {
	key := a.key("quiet")
	start, err := a.client.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	for wait, revision := range map[string]int64{"watch": 0, "watch-from-revision": start.Header.Revision + 1} {
		go func() { a.endWait(wait, a.awaitEvent(a.client.Watch(ctx, key, clientv3.WithRev(revision)))) }()
	}
	return func(ctx context.Context) error {
		_, err := a.client.Put(ctx, key, "value")
		return err
	}, nil
}

func (a *waitingApplication) awaitEvent(responses clientv3.WatchChan) error {
	for response := range responses {
		if response.Err() != nil || len(response.Events) > 0 {
			return response.Err()
		}
		a.add(record{"kind": "empty-response"})
	}
	return errors.New("the channel closed")
}

func (a *waitingApplication) waitForLock(ctx context.Context) (release, error) {
	held := concurrency.NewMutex(a.owner, a.key("lock"))
	if err := held.Lock(ctx); err != nil {
		return nil, err
	}
	go func() { a.endWait("lock", concurrency.NewMutex(a.waiter, a.key("lock")).Lock(ctx)) }()
	return held.Unlock, nil
}

func (a *waitingApplication) campaign(ctx context.Context) (release, error) {
	won := concurrency.NewElection(a.owner, a.key("election"))
	if err := won.Campaign(ctx, "owner"); err != nil {
		return nil, err
	}
	go func() {
		a.endWait("campaign", concurrency.NewElection(a.waiter, a.key("election")).Campaign(ctx, "waiter"))
	}()
	go func() {
		for leader := range concurrency.NewElection(a.waiter, a.key("election")).Observe(ctx) {
			if string(leader.Kvs[0].Value) == "waiter" {
				a.endWait("observe", nil)
				return
			}
		}
		a.endWait("observe", errors.New("the channel closed"))
	}()
	return won.Resign, nil
}

func (a *waitingApplication) key(name string) string {
	return fmt.Sprintf("/applications/%d/%s", a.number, name)
}

func (a *waitingApplication) endWait(wait string, err error) {
	a.add(record{"kind": "wait-ended", "wait": wait}.withError(err))
}

func (a *waitingApplication) add(line record) {
	line["application"] = a.number
	a.history.add(line)
}
