package main

import (
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func (f *featureSession) puts() (featureLoad, error) {
	return repeating(func(call featureCall) error {
		return f.putOne(call.client, f.anyPod(call.Rand), f.podValue(call.Rand))
	})
}

func (f *featureSession) largePuts() (featureLoad, error) {
	entries := f.scratchEntries(largeValues)
	return repeating(func(call featureCall) error {
		return f.putOne(call.client, entries[call.IntN(len(entries))], f.drawValue(call.Uint64, f.Size))
	})
}

func (f *featureSession) longKeyPuts() (featureLoad, error) {
	return repeating(func(call featureCall) error {
		key := f.scratchKey(fmt.Sprintf("%x", f.drawValue(call.Uint64, f.Size/2)))[:f.Size]
		return f.putOne(call.client, &entry{key: key}, f.podValue(call.Rand))
	})
}

func (f *featureSession) hotPuts() (featureLoad, error) {
	hot := f.anyPod(f.random("hot key", 0))
	return repeating(func(call featureCall) error { return f.putOne(call.client, hot, f.podValue(call.Rand)) })
}

// putTransactions creates new keys, as the fill of a store does.
func (f *featureSession) putTransactions() (featureLoad, error) {
	parent := f.scratchKey("")
	return repeating(func(call featureCall) error {
		entries := make([]*entry, f.Size)
		for index := range entries {
			entries[index] = &entry{key: parent + keyOf(call.Uint64())[len(prefix):]}
		}
		return f.putAll(call.client, entries, call.Rand)
	})
}

// rangeDeletes deletes another range of pods each time, and receives their values.
func (f *featureSession) rangeDeletes() (featureLoad, error) {
	ranges := slices.Collect(slices.Chunk(f.pods, f.Size))
	order := f.random("deleted ranges", 0).Perm(len(ranges))
	return featureLoad{verify: f.verifyDeletes, run: func(call featureCall) error {
		pods := ranges[order[call.number]]
		defer markDeleted(pods)
		response, err := call.client.Delete(f.ctx, pods[0].key, clientv3.WithRange(rangeEnd(pods)), clientv3.WithPrevKV())
		if err != nil {
			return err
		}
		return checkEntries(response.PrevKvs, pods)
	}}, f.fillPods()
}

func (f *featureSession) wholeDelete() (featureLoad, error) {
	return featureLoad{verify: f.verifyDeletes, run: func(call featureCall) error {
		defer markDeleted(f.pods)
		response, err := call.client.Delete(f.ctx, prefix, clientv3.WithPrefix())
		if err != nil {
			return err
		}
		return expect("the number of deleted keys", int(response.Deleted), len(f.pods))
	}}, f.fillPods()
}

func markDeleted(entries []*entry) {
	for _, each := range entries {
		each.revision = 0
	}
}

func (f *featureSession) verifyDeletes() error {
	remaining := slices.DeleteFunc(slices.Clone(f.pods), func(pod *entry) bool { return pod.revision == 0 })
	return f.checkRangeCount(f.admin, f.pods, len(remaining))
}
