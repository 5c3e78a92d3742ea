package main

import (
	"context"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/status"
)

// openLeaderStreams opens a raw Watch and a raw LeaseKeepAlive stream that require a leader, and records how they end.
func (h *history) openLeaderStreams(ctx context.Context, client *clientv3.Client, member int) error {
	ctx = clientv3.WithRequireLeader(ctx)
	watch, err := etcdserverpb.NewWatchClient(client.ActiveConnection()).Watch(ctx)
	if err != nil {
		return err
	}
	keepAlive, err := etcdserverpb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	// The streams send no request, so anything that they receive is their end.
	recordEnd := func(method string, err error) {
		h.add(record{"kind": "leader-stream-ended", "member": member, "method": method, "error": status.Convert(err).Message()})
	}
	go func() {
		_, err := watch.Recv()
		recordEnd("Watch", err)
	}()
	go func() {
		_, err := keepAlive.Recv()
		recordEnd("LeaseKeepAlive", err)
	}()
	return nil
}
