package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const putsPerTransaction = 100

func (s *store) fill(ctx context.Context) (figures, error) {
	return s.fillKeys(ctx, podKey)
}

// fillKeys creates the store's keys in transactions. The function key names the key with a given number.
func (s *store) fillKeys(ctx context.Context, key func(number int) string) (figures, error) {
	var taken atomic.Int64
	return s.load(ctx, func(time.Duration) operation {
		first := s.from + int(taken.Add(putsPerTransaction)) - putsPerTransaction
		if first >= s.keys {
			return nil
		}
		puts := make([]clientv3.Op, min(putsPerTransaction, s.keys-first))
		for i := range puts {
			puts[i] = clientv3.OpPut(key(first+i), s.newValue())
		}
		return func(ctx context.Context, client *clientv3.Client) error {
			_, err := client.Txn(ctx).Then(puts...).Commit()
			return err
		}
	})
}

func (s *store) put(ctx context.Context) (figures, error) {
	return s.timed(ctx, func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.Put(ctx, s.randomKey(), s.newValue())
		return err
	})
}

// update changes a key as kube-apiserver does. An update that loses to another client counts as an operation.
func (s *store) update(ctx context.Context) (figures, error) {
	return s.timed(ctx, func(ctx context.Context, client *clientv3.Client) error {
		key := s.randomKey()
		read, err := s.get(ctx, client, key)
		if err != nil {
			return err
		}
		response, err := client.Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(key), "=", read.ModRevision)).
			Then(clientv3.OpPut(key, s.newValue())).
			Else(clientv3.OpGet(key)).
			Commit()
		if err != nil || response.Succeeded {
			return err
		}
		current := response.Responses[0].GetResponseRange().GetKvs()
		if len(current) != 1 || current[0].ModRevision <= read.ModRevision {
			return fmt.Errorf("the update of %s failed without a newer revision", key)
		}
		return nil
	})
}
