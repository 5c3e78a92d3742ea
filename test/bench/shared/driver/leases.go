package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// longTTL, in seconds, outlasts the run.
const longTTL = 24 * 60 * 60

// leaseID is consecutive, as the IDs that a server assigns are. Choosing it here lets a later step find the lease.
func leaseID(number int) int64 {
	return 1<<62 + int64(number)
}

// grant adds long leases. Their TTLs differ, so that a new lease is not always the last to expire.
func (s *store) grant(ctx context.Context) (figures, error) {
	return s.grantAll(ctx, func() int64 { return longTTL + rand.Int64N(longTTL) })
}

// grantExpiring adds leases that expire within one second after the step's duration, and reports that time of day.
func (s *store) grantExpiring(ctx context.Context) (figures, error) {
	deadline := time.Now().Add(s.duration)
	_, err := s.grantAll(ctx, func() int64 { return max(1, int64(math.Ceil(time.Until(deadline).Seconds()))) })
	return figures{"expiryAtMs": float64(deadline.UnixMilli())}, err
}

func (s *store) grantAll(ctx context.Context, ttl func() int64) (figures, error) {
	return s.each(ctx, s.from, s.keys, func(ctx context.Context, client *clientv3.Client, number int) error {
		_, err := clientv3.RetryLeaseClient(client).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: leaseID(number), TTL: ttl()})
		return err
	})
}

// renew sends keep-alives for random leases, on as many streams as there are clients.
func (s *store) renew(ctx context.Context) (figures, error) {
	idle := make(chan pb.Lease_LeaseKeepAliveClient, s.clients)
	for client := range s.clients {
		stream, err := pb.NewLeaseClient(s.connection(client).ActiveConnection()).LeaseKeepAlive(ctx)
		if err != nil {
			return nil, err
		}
		idle <- stream
	}
	return s.timed(ctx, func(context.Context, *clientv3.Client) error {
		stream := <-idle
		defer func() { idle <- stream }()
		if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: leaseID(rand.IntN(s.keys))}); err != nil {
			return err
		}
		response, err := stream.Recv()
		if err == nil && response.TTL < longTTL {
			return fmt.Errorf("lease %x was renewed for only %d s", response.ID, response.TTL)
		}
		return err
	})
}

// revoke removes the expired leases that the server has not revoked yet.
func (s *store) revoke(ctx context.Context) (figures, error) {
	return s.each(ctx, s.from, s.keys, func(ctx context.Context, client *clientv3.Client, number int) error {
		if _, err := client.Revoke(ctx, clientv3.LeaseID(leaseID(number))); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return err
		}
		return nil
	})
}
