package main

import (
	"context"
	"crypto/tls"
	"errors"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

const (
	// crowdLeaseTTL equals LEASE_TTL_SECONDS in test/bench/crowd/sizes.ts.
	crowdLeaseTTL    = 10 * time.Second
	crowdCallTimeout = 10 * time.Second
	crowdRetryDelay  = 100 * time.Millisecond
	pollEvery        = 20 * time.Millisecond
	// crowdGCPercent trades memory for CPU time, because the driver shares its cores with the members.
	crowdGCPercent = 400
)

// clientFactory creates clients that each have their own connections.
type clientFactory struct {
	endpoints []string
	tls       *tls.Config
}

// newClientFactory loads the client's certificate once. etcd's own TLS configuration reads it again for every handshake.
func (s *store) newClientFactory() (*clientFactory, error) {
	debug.SetGCPercent(crowdGCPercent)
	config, err := s.tls.ClientConfig()
	if err != nil {
		return nil, err
	}
	certificate, err := tls.LoadX509KeyPair(s.tls.CertFile, s.tls.KeyFile)
	config.Certificates, config.GetClientCertificate = []tls.Certificate{certificate}, nil
	return &clientFactory{strings.Split(s.endpoint, ","), config}, err
}

// connect returns a client that opens one connection to each of the endpoints at its first call.
func (f *clientFactory) connect(endpoints []string, options ...grpc.DialOption) (*clientv3.Client, error) {
	config := apiServerConfig(endpoints)
	config.TLS = f.tls
	config.DialOptions = append(config.DialOptions, options...)
	return clientv3.New(config)
}

// retry repeats a call until it succeeds, its lease is gone or the context ends. It counts the other failures.
func retry[T any](ctx context.Context, failures *atomic.Int64, call func(context.Context) (T, error)) (T, error) {
	for {
		attempt, cancel := context.WithTimeout(ctx, crowdCallTimeout)
		response, err := call(attempt)
		cancel()
		if err == nil || ctx.Err() != nil || errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return response, err
		}
		failures.Add(1)
		time.Sleep(crowdRetryDelay)
	}
}

// keepNewLeaseAlive grants a lease and renews it until the context ends. The channel closes if a member reports that the
// lease is gone, or if no renewal is acknowledged for a whole TTL.
func keepNewLeaseAlive(ctx context.Context, client *clientv3.Client, failures *atomic.Int64) (clientv3.LeaseID, <-chan *clientv3.LeaseKeepAliveResponse, error) {
	lease, err := retry(ctx, failures, func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) {
		return client.Grant(ctx, int64(crowdLeaseTTL.Seconds()))
	})
	if err != nil {
		return 0, nil, err
	}
	renewals, err := client.KeepAlive(ctx, lease.ID)
	return lease.ID, renewals, err
}

// awaitEach waits until a condition has held once for each item. It returns how many were left at the timeout.
func awaitEach[T any](items []T, timeout time.Duration, isDone func(T) bool) int {
	pending := slices.Clone(items)
	for deadline := time.Now().Add(timeout); ; time.Sleep(pollEvery) {
		if pending = slices.DeleteFunc(pending, isDone); len(pending) == 0 || time.Now().After(deadline) {
			return len(pending)
		}
	}
}
