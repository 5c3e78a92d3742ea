package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	podsPerNode = 15
	// maxConflicts limits how often one update may lose to other updates of its key.
	maxConflicts = 1000
)

// epoch is the origin of the times that the values carry.
var epoch = time.Now()

// resource is one kind of Kubernetes object. Its copy of the store's settings has its own key count and value size.
type resource struct {
	store
	prefix string
	key    func(number int) string

	mutex     sync.Mutex
	revisions []int64
}

// resources are the objects of plainTraffic. The store's key count is the number of pods.
// The large objects are neither watched nor listed, and most runs have none.
type resources struct{ leases, pods, nodes, events, large *resource }

func (s *store) newResource(prefix string, keys, valueBytes int) *resource {
	key := func(number int) string { return fmt.Sprintf("%s%016x", prefix, keyID(number)) }
	r := &resource{store: *s, prefix: prefix, key: key}
	r.keys, r.valueBytes = keys, valueBytes
	return r
}

func (s *store) resources() resources {
	nodes := max(1, s.keys/podsPerNode)
	pods := s.newResource(prefix, s.keys, 6000)
	pods.key = podKey
	return resources{
		leases: s.newResource("/registry/leases/kube-node-lease/", nodes, 500),
		pods:   pods,
		nodes:  s.newResource("/registry/minions/", nodes, 12_000),
		events: s.newResource("/registry/events/default/", 0, 800),
		large:  s.newResource("/registry/configmaps/", s.largeKeys, s.largeValueBytes),
	}
}

// watched returns the resources that an API server watches.
func (r resources) watched() []*resource {
	return []*resource{r.leases, r.pods, r.nodes}
}

// filled returns the resources that exist before the load.
func (r resources) filled() []*resource {
	if r.large.keys == 0 {
		return r.watched()
	}
	return append([]*resource{r.large}, r.watched()...)
}

// forUpdate returns the resource of an update. Of 20 updates, 10 go to leases, 7 to pods, 1 to nodes and 2 to events.
func (r resources) forUpdate(number int) *resource {
	switch slot := number % 20; {
	case slot%2 == 0:
		return r.leases
	case slot%10 == 5:
		return r.events
	case slot == 19:
		return r.nodes
	default:
		return r.pods
	}
}

func (s *store) steadyFill(ctx context.Context) (figures, error) {
	return fillResources(ctx, s.resources().filled())
}

func fillResources(ctx context.Context, all []*resource) (figures, error) {
	for _, each := range all {
		if _, err := each.fillKeys(ctx, each.key); err != nil {
			return nil, err
		}
	}
	return figures{}, nil
}

// steadyCount checks that the store has all keys of the fill. It reports their number and the current revision.
func (s *store) steadyCount(ctx context.Context) (figures, error) {
	result := figures{}
	for _, each := range s.resources().filled() {
		response, err := s.connection(0).Get(ctx, each.prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			return nil, err
		}
		if response.Count != int64(each.keys) {
			return nil, fmt.Errorf("%s has %d keys, expected %d", each.prefix, response.Count, each.keys)
		}
		result["keys"] += float64(response.Count)
		result["revision"] = float64(response.Header.Revision)
	}
	return result, nil
}

// updateParts holds the times of the two parts of updates. Each counts from its own start.
type updateParts struct{ gets, writes latencies }

// update reads an object, and puts it if its revision is unchanged.
func (r *resource) update(ctx context.Context, client *clientv3.Client, key string, due time.Time, parts *updateParts) error {
	start := time.Now()
	current, err := r.get(ctx, client, key)
	if err != nil {
		return err
	}
	read := time.Now()
	err = r.replace(ctx, client, key, current.ModRevision, due)
	parts.writes.add(time.Since(read))
	parts.gets.add(read.Sub(start))
	return err
}

// replace puts an object that was read at a revision. After a conflict it retries, as kube-apiserver does.
func (r *resource) replace(ctx context.Context, client *clientv3.Client, key string, revision int64, due time.Time) error {
	for range maxConflicts {
		response, err := r.putIfUnchanged(ctx, client, key, revision, due)
		if err != nil || response.Succeeded {
			return err
		}
		newer := response.Responses[0].GetResponseRange().GetKvs()
		if len(newer) != 1 || newer[0].ModRevision <= revision {
			return fmt.Errorf("the update of %s failed without a newer revision", key)
		}
		revision = newer[0].ModRevision
	}
	return fmt.Errorf("the update of %s had %d conflicts", key, maxConflicts)
}

func (r *resource) create(ctx context.Context, client *clientv3.Client, key string, due time.Time, lease clientv3.LeaseID) error {
	response, err := r.putIfUnchanged(ctx, client, key, 0, due, clientv3.WithLease(lease))
	if err == nil && !response.Succeeded {
		return fmt.Errorf("%s exists already", key)
	}
	return err
}

// putIfUnchanged writes a stamped value, and records the new revision.
func (r *resource) putIfUnchanged(ctx context.Context, client *clientv3.Client, key string, revision int64, due time.Time, options ...clientv3.OpOption) (*clientv3.TxnResponse, error) {
	response, err := client.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpPut(key, r.stampedValue(due), options...)).
		Else(clientv3.OpGet(key)).
		Commit()
	if err == nil && response.Succeeded {
		r.acknowledge(response.Header.Revision)
	}
	return response, err
}

// acknowledge records the revision of a write, which every watcher of the resource must then receive.
func (r *resource) acknowledge(revision int64) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.revisions = append(r.revisions, revision)
}

// stampedValue returns a value that starts with the time at which its update was due.
func (r *resource) stampedValue(due time.Time) string {
	stamp := binary.LittleEndian.AppendUint64(nil, uint64(due.Sub(epoch)))
	return string(stamp) + r.newValue()[len(stamp):]
}

// dueTime returns the time at which the update that wrote a value was due.
func dueTime(value []byte) time.Time {
	return epoch.Add(time.Duration(binary.LittleEndian.Uint64(value)))
}

// writtenRevisions returns the revisions of all acknowledged writes in order.
func (r *resource) writtenRevisions() []int64 {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return slices.Sorted(slices.Values(r.revisions))
}
