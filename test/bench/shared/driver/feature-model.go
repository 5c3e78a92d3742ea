package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// verifiedWrites is the number of a feature's written keys that are read back.
const verifiedWrites = 100

// entry is what the store must hold for one key. The revision is 0 if the key does not exist.
type entry struct {
	key, value string
	revision   int64
}

// model is the expected content of the store, with which every result is compared.
type model struct {
	// pods has the keys under prefix in key order, and shuffled has them in the order in which they are written.
	pods, shuffled []*entry
	// beforeRewrite has the pods in key order as they were at the revision rewrittenAfter.
	beforeRewrite  []*entry
	rewrittenAfter int64
	rewrites       int
	isCompacted    bool
	leases         map[clientv3.LeaseID]bool

	lock sync.Mutex
	// unverified has the entries that the open feature has written.
	unverified map[*entry]bool
}

func (s *store) newModel() *model {
	m := &model{unverified: map[*entry]bool{}, leases: map[clientv3.LeaseID]bool{}}
	random := s.random("keys", 0)
	for range s.keys {
		m.shuffled = append(m.shuffled, &entry{key: keyOf(random.Uint64())})
	}
	m.pods = slices.SortedFunc(slices.Values(m.shuffled), func(a, b *entry) int { return strings.Compare(a.key, b.key) })
	return m
}

// record notes an acknowledged write, unless a later one has been acknowledged first.
func (m *model) record(written *entry, value string, revision int64) {
	m.lock.Lock()
	defer m.lock.Unlock()
	if revision > written.revision {
		written.value, written.revision = value, revision
		m.unverified[written] = true
	}
}

// podValue returns a value of between half and one and a half times -value-bytes.
func (f *featureSession) podValue(random *rand.Rand) string {
	return f.drawValue(random.Uint64, f.valueBytes/2+random.IntN(f.valueBytes+1))
}

func (f *featureSession) anyPod(random *rand.Rand) *entry {
	return f.pods[random.IntN(len(f.pods))]
}

// anyRange returns a number of neighboring pods.
func (f *featureSession) anyRange(random *rand.Rand, count int) []*entry {
	return f.pods[random.IntN(len(f.pods)-count+1):][:count]
}

// rangeEnd returns the end of the range that holds exactly these entries.
func rangeEnd(entries []*entry) string {
	return entries[len(entries)-1].key + "\x00"
}

// scratchKey returns a key outside the pods that no earlier feature has used.
func (f *featureSession) scratchKey(name string) string {
	return fmt.Sprintf("/scratch/%d/%s", f.openings, name)
}

func (f *featureSession) scratchEntries(count int) []*entry {
	entries, random := make([]*entry, count), f.random("scratch keys", 0)
	for index := range entries {
		entries[index] = &entry{key: f.scratchKey(fmt.Sprintf("%016x", random.Uint64()))}
	}
	return entries
}

// fillPods creates the pods that do not exist.
func (f *featureSession) fillPods() error {
	missing := slices.DeleteFunc(slices.Clone(f.shuffled), func(pod *entry) bool { return pod.revision != 0 })
	return f.writeInOrder(missing, f.random("fill", 0))
}

// rewritePods gives every pod a new value, in another order.
func (f *featureSession) rewritePods() error {
	f.beforeRewrite, f.isCompacted = nil, false
	for _, pod := range f.pods {
		f.beforeRewrite = append(f.beforeRewrite, &entry{pod.key, pod.value, pod.revision})
		f.rewrittenAfter = max(f.rewrittenAfter, pod.revision)
	}
	f.rewrites++
	random := f.random("rewrite", f.rewrites)
	random.Shuffle(len(f.shuffled), func(i, j int) { f.shuffled[i], f.shuffled[j] = f.shuffled[j], f.shuffled[i] })
	return f.writeInOrder(f.shuffled, random)
}

// writeInOrder sends one transaction at a time, so that every server gets the same history.
func (f *featureSession) writeInOrder(entries []*entry, random *rand.Rand) error {
	for batch := range slices.Chunk(entries, putsPerTransaction) {
		if err := f.putAll(f.admin, batch, random); err != nil {
			return err
		}
	}
	return f.verifyWrites()
}

func (f *featureSession) putAll(client *clientv3.Client, entries []*entry, random *rand.Rand) error {
	values, puts := make([]string, len(entries)), make([]clientv3.Op, len(entries))
	for index, each := range entries {
		values[index] = f.podValue(random)
		puts[index] = clientv3.OpPut(each.key, values[index])
	}
	response, err := client.Txn(f.ctx).Then(puts...).Commit()
	if err != nil {
		return err
	}
	for index, each := range entries {
		f.record(each, values[index], response.Header.Revision)
	}
	return expect("the number of responses", len(response.Responses), len(puts))
}

func (f *featureSession) putOne(client *clientv3.Client, written *entry, value string) error {
	response, err := client.Put(f.ctx, written.key, value)
	if err == nil {
		f.record(written, value, response.Header.Revision)
	}
	return err
}

// verifyWrites reads some of the written keys back.
func (f *featureSession) verifyWrites() error {
	defer clear(f.unverified)
	var sample []*entry
	for written := range f.unverified {
		if sample = append(sample, written); len(sample) == verifiedWrites {
			break
		}
	}
	return inParallel(featureConnections, len(sample), func(_, index int) error {
		return f.read(f.admin, sample[index:index+1], sample[index].key)
	})
}

// read sends a range request, which must return exactly these entries.
func (f *featureSession) read(client *clientv3.Client, expected []*entry, key string, options ...clientv3.OpOption) error {
	response, err := client.Get(f.ctx, key, options...)
	if err != nil {
		return err
	}
	return checkEntries(response.Kvs, expected)
}

func checkEntries(found []*mvccpb.KeyValue, expected []*entry) error {
	if err := expect("the number of keys", len(found), len(expected)); err != nil {
		return err
	}
	for index, each := range expected {
		if err := each.check(found[index]); err != nil {
			return err
		}
	}
	return nil
}

func (e *entry) check(found *mvccpb.KeyValue) error {
	if string(found.GetKey()) != e.key || found.GetModRevision() != e.revision {
		return fmt.Errorf("found %q at revision %d, expected %q at %d", found.GetKey(), found.GetModRevision(), e.key, e.revision)
	}
	if string(found.Value) != e.value {
		return fmt.Errorf("%q has a wrong value of %d bytes, expected one of %d", e.key, len(found.Value), len(e.value))
	}
	return nil
}
