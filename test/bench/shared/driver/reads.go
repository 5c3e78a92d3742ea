package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const pageKeys = 500

func (s *store) randomGet(ctx context.Context) (figures, error) {
	return s.timed(ctx, func(ctx context.Context, client *clientv3.Client) error {
		_, err := s.get(ctx, client, s.randomKey())
		return err
	})
}

// get reads a key that must exist.
func (s *store) get(ctx context.Context, client *clientv3.Client, key string, options ...clientv3.OpOption) (*mvccpb.KeyValue, error) {
	response, err := client.Get(ctx, key, options...)
	if err != nil {
		return nil, err
	}
	if err := s.checkRange(response.Kvs, 1, key, key); err != nil {
		return nil, err
	}
	return response.Kvs[0], nil
}

func (s *store) page(ctx context.Context) (figures, error) {
	ids := s.sortedIDs()
	toEnd := clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix))
	return s.timed(ctx, func(ctx context.Context, client *clientv3.Client) error {
		rest := ids[rand.IntN(len(ids)):]
		response, err := client.Get(ctx, keyOf(rest[0]), toEnd, clientv3.WithLimit(pageKeys))
		if err != nil {
			return err
		}
		if response.Count != int64(len(rest)) {
			return fmt.Errorf("the page from %s counts %d keys, expected %d", keyOf(rest[0]), response.Count, len(rest))
		}
		return s.checkList(response.Kvs, rest[:min(pageKeys, len(rest))])
	})
}

func (s *store) namespaceList(ctx context.Context) (figures, error) {
	return s.timed(ctx, s.namespaceLister())
}

// listAll lists all keys of a small store.
func (s *store) listAll(ctx context.Context) (figures, error) {
	ids := s.sortedIDs()
	return s.timed(ctx, func(ctx context.Context, client *clientv3.Client) error {
		response, err := client.Get(ctx, prefix, clientv3.WithPrefix())
		if err != nil {
			return err
		}
		return s.checkList(response.Kvs, ids)
	})
}

// namespaceLister returns an operation that lists a random namespace and checks the result.
func (s *store) namespaceLister() operation {
	var ids [namespaces][]uint64
	for _, id := range s.sortedIDs() {
		ids[namespaceOf(id)] = append(ids[namespaceOf(id)], id)
	}
	return func(ctx context.Context, client *clientv3.Client) error {
		// The namespace of a random key is never empty.
		namespace := namespaceOf(keyID(rand.IntN(s.keys)))
		response, err := client.Get(ctx, namespacePrefix(namespace), clientv3.WithPrefix())
		if err != nil {
			return err
		}
		return s.checkList(response.Kvs, ids[namespace])
	}
}

// count checks that the store has all its keys.
func (s *store) count(ctx context.Context) (figures, error) {
	return figures{}, s.checkCount(ctx, s.connection(0))
}

func (s *store) checkCount(ctx context.Context, client *clientv3.Client, options ...clientv3.OpOption) error {
	response, err := client.Get(ctx, prefix, append(options, clientv3.WithPrefix(), clientv3.WithCountOnly())...)
	if err == nil && response.Count != int64(s.keys) {
		return fmt.Errorf("the store has %d keys, expected %d", response.Count, s.keys)
	}
	return err
}

// firstRead waits for a starting member, and reports the time of day at which a read succeeded.
func (s *store) firstRead(ctx context.Context) (figures, error) {
	key := s.randomKey()
	for {
		response, err := s.connection(0).Get(ctx, key)
		if err == nil {
			return figures{"readAtMs": float64(time.Now().UnixMilli())}, s.checkRange(response.Kvs, 1, key, key)
		}
		if ctx.Err() != nil {
			return nil, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func (s *store) checkList(found []*mvccpb.KeyValue, ids []uint64) error {
	return s.checkRange(found, len(ids), keyOf(ids[0]), keyOf(ids[len(ids)-1]))
}

func (s *store) checkRange(found []*mvccpb.KeyValue, count int, first, last string) error {
	if len(found) != count {
		return fmt.Errorf("the read from %s returned %d keys, expected %d", first, len(found), count)
	}
	if string(found[0].Key) != first || string(found[count-1].Key) != last {
		return fmt.Errorf("a read returned %s to %s, expected %s to %s", found[0].Key, found[count-1].Key, first, last)
	}
	for _, each := range found {
		if len(each.Value) != s.valueBytes {
			return fmt.Errorf("%s has %d bytes, expected %d", each.Key, len(each.Value), s.valueBytes)
		}
	}
	return nil
}
