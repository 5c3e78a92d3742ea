package main

import (
	"cmp"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// sortedKeys is the limit of a sorted list.
	sortedKeys = 10
	// largeValues is the number of keys that hold large values.
	largeValues = 16
)

// repeating returns a load that needs nothing but its operation.
func repeating(run func(featureCall) error) (featureLoad, error) {
	return featureLoad{run: run}, nil
}

func (f *featureSession) gets() (featureLoad, error) {
	return f.getsOf(f.pods)
}

func (f *featureSession) largeGets() (featureLoad, error) {
	entries := f.scratchEntries(largeValues)
	for number, each := range entries {
		if err := f.putOne(f.admin, each, f.drawValue(f.random("large value", number).Uint64, f.Size)); err != nil {
			return featureLoad{}, err
		}
	}
	return f.getsOf(entries)
}

func (f *featureSession) getsOf(entries []*entry) (featureLoad, error) {
	return repeating(func(call featureCall) error {
		expected := entries[call.IntN(len(entries)):][:1]
		return f.read(call.client, expected, expected[0].key)
	})
}

func (f *featureSession) getTransactions() (featureLoad, error) {
	return repeating(func(call featureCall) error {
		pods, gets := make([]*entry, f.Size), make([]clientv3.Op, f.Size)
		for index := range pods {
			pods[index] = f.anyPod(call.Rand)
			gets[index] = clientv3.OpGet(pods[index].key)
		}
		response, err := call.client.Txn(f.ctx).Then(gets...).Commit()
		if err != nil {
			return err
		}
		for index, each := range response.Responses {
			if err := checkEntries(each.GetResponseRange().GetKvs(), pods[index:index+1]); err != nil {
				return err
			}
		}
		return expect("the number of responses", len(response.Responses), len(gets))
	})
}

// lists reads another range each time, so that no cache of responses can answer.
func (f *featureSession) lists() (featureLoad, error) {
	return repeating(func(call featureCall) error {
		pods := f.anyRange(call.Rand, f.Size)
		return f.read(call.client, pods, pods[0].key, clientv3.WithRange(rangeEnd(pods)))
	})
}

// listsOfPods repeats one request over all pods.
func (f *featureSession) listsOfPods(expected []*entry, options ...clientv3.OpOption) (featureLoad, error) {
	options = append(options, clientv3.WithPrefix())
	return repeating(func(call featureCall) error { return f.read(call.client, expected, prefix, options...) })
}

func (f *featureSession) wholeLists() (featureLoad, error) {
	return f.listsOfPods(f.pods)
}

func (f *featureSession) keyLists() (featureLoad, error) {
	var expected []*entry
	for _, pod := range f.pods {
		expected = append(expected, &entry{key: pod.key, revision: pod.revision})
	}
	return f.listsOfPods(expected, clientv3.WithKeysOnly())
}

func (f *featureSession) oldLists() (featureLoad, error) {
	return f.listsOfPods(f.beforeRewrite, clientv3.WithRev(f.rewrittenAfter))
}

func (f *featureSession) firstByValue() (featureLoad, error) {
	sorted := slices.SortedFunc(slices.Values(f.pods), func(a, b *entry) int { return strings.Compare(a.value, b.value) })
	return f.listsOfPods(sorted[:sortedKeys], clientv3.WithSort(clientv3.SortByValue, clientv3.SortAscend), clientv3.WithLimit(sortedKeys))
}

// newest accepts any pods of the last transaction, because they share their revision.
func (f *featureSession) newest() (featureLoad, error) {
	candidates := map[string]*entry{}
	for _, pod := range f.lastWritten() {
		candidates[pod.key] = pod
	}
	return repeating(func(call featureCall) error {
		order := clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend)
		response, err := call.client.Get(f.ctx, prefix, clientv3.WithPrefix(), order, clientv3.WithLimit(sortedKeys))
		if err != nil {
			return err
		}
		distinct := map[string]bool{}
		for _, found := range response.Kvs {
			if pod := candidates[string(found.Key)]; pod != nil && pod.check(found) == nil {
				distinct[pod.key] = true
			}
		}
		return cmp.Or(expect("the number of keys", len(response.Kvs), sortedKeys), expect("the number of newest keys", len(distinct), sortedKeys))
	})
}

func (f *featureSession) filterByRevision() (featureLoad, error) {
	expected := f.lastWritten()
	return f.listsOfPods(expected, clientv3.WithMinModRev(expected[0].revision))
}

// lastWritten returns the pods that have the highest revision.
func (f *featureSession) lastWritten() []*entry {
	last := slices.MaxFunc(f.pods, compareRevisions).revision
	return slices.DeleteFunc(slices.Clone(f.pods), func(pod *entry) bool { return pod.revision != last })
}

func compareRevisions(a, b *entry) int {
	return cmp.Compare(a.revision, b.revision)
}

func (f *featureSession) wholeCounts() (featureLoad, error) {
	return repeating(func(call featureCall) error { return f.checkRangeCount(call.client, f.pods, len(f.pods)) })
}

func (f *featureSession) rangeCounts() (featureLoad, error) {
	return repeating(func(call featureCall) error {
		pods := f.anyRange(call.Rand, 1+call.IntN(len(f.pods)/2))
		return f.checkRangeCount(call.client, pods, len(pods))
	})
}

func (f *featureSession) checkRangeCount(client *clientv3.Client, pods []*entry, expected int) error {
	response, err := client.Get(f.ctx, pods[0].key, clientv3.WithRange(rangeEnd(pods)), clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	return expect("the count", int(response.Count), expected)
}

// rangeComparisons asks whether a range is older than a revision. Only the newest key of the range decides the answer.
func (f *featureSession) rangeComparisons() (featureLoad, error) {
	return repeating(func(call featureCall) error {
		pods, margin := f.anyRange(call.Rand, f.Size), call.Int64N(2)
		bound := slices.MaxFunc(pods, compareRevisions).revision + margin
		isOlder := clientv3.Compare(clientv3.ModRevision(pods[0].key), "<", bound).WithRange(rangeEnd(pods))
		response, err := call.client.Txn(f.ctx).If(isOlder).Commit()
		if err != nil {
			return err
		}
		return expect("the comparison's result", response.Succeeded, margin == 1)
	})
}
