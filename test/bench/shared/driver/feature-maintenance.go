package main

import (
	"cmp"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// hashes reports the hash as the figure "answer", which the caller compares with etcd's.
func (f *featureSession) hashes() (featureLoad, error) {
	result := figures{}
	return featureLoad{figures: result, run: func(call featureCall) error {
		response, err := pb.NewMaintenanceClient(call.client.ActiveConnection()).HashKV(f.ctx, &pb.HashKVRequest{})
		if err != nil {
			return err
		}
		if call.number == 0 {
			result["answer"] = float64(response.Hash)
		}
		return expect("the hash", float64(response.Hash), result["answer"])
	}}, nil
}

func (f *featureSession) snapshots() (featureLoad, error) {
	return repeating(func(featureCall) error { return f.snapshotTo("") })
}

// saveSnapshot writes a snapshot, and returns what the tools must find in it.
func (f *featureSession) saveSnapshot(file string) (figures, error) {
	hash, err := f.admin.HashKV(f.ctx, f.endpoint, 0)
	if err != nil {
		return nil, err
	}
	return figures{"hash": float64(hash.Hash), "revision": float64(hash.Header.Revision)}, f.snapshotTo(file)
}

func (f *featureSession) snapshotTo(file string) error {
	target := store{keys: f.keys, valueBytes: f.valueBytes, file: file, connections: []*clientv3.Client{f.admin}}
	return target.snapshot(f.ctx)
}

// checkServed checks that a restored member has all pods, now and before their rewrite.
func (f *featureSession) checkServed(endpoint string) (figures, error) {
	client, err := f.dial(endpoint, "")
	if err != nil {
		return nil, err
	}
	defer client.Close()
	old := f.beforeRewrite[:min(pageKeys, len(f.pods))]
	return figures{}, cmp.Or(f.read(client, f.pods, prefix, clientv3.WithPrefix()),
		f.read(client, old, old[0].key, clientv3.WithRange(rangeEnd(old)), clientv3.WithRev(f.rewrittenAfter)))
}

// compaction removes the first value of every pod. It can run once for each rewrite.
func (f *featureSession) compaction() (_ featureLoad, err error) {
	if f.isCompacted {
		err = f.rewritePods()
	}
	f.isCompacted = true
	target := store{connections: []*clientv3.Client{f.admin}}
	return featureLoad{
		run:    func(featureCall) error { return target.compact(f.ctx) },
		verify: func() error { return f.read(f.admin, f.pods, prefix, clientv3.WithPrefix()) },
	}, err
}

func (f *featureSession) statuses() (featureLoad, error) {
	revision := slices.MaxFunc(f.pods, compareRevisions).revision
	return repeating(func(call featureCall) error {
		status, err := f.ownStatus(call.client)
		if err != nil {
			return err
		}
		return cmp.Or(expect("the leader", status.Leader, status.Header.MemberId),
			expect("the revision", status.Header.Revision, revision),
			expect("whether the store has a size", status.DbSize > 0, true))
	})
}

// ownStatus uses the client's connection. The method Status of etcd's client would open another one.
func (f *featureSession) ownStatus(client *clientv3.Client) (*pb.StatusResponse, error) {
	return pb.NewMaintenanceClient(client.ActiveConnection()).Status(f.ctx, &pb.StatusRequest{})
}

func (f *featureSession) memberLists() (featureLoad, error) {
	return repeating(func(call featureCall) error {
		response, err := call.client.MemberList(f.ctx)
		if err != nil {
			return err
		}
		if err := expect("the number of members", len(response.Members), 1); err != nil {
			return err
		}
		return expect("whether the member has its URL", slices.Contains(response.Members[0].ClientURLs, f.endpoint), true)
	})
}
