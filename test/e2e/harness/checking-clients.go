// Clients that list, watch and overwrite the keys under checked/, and check every value that they receive. The test
// starts each activity by writing a key under command/. Each output line has a kind, a client, and "ok" or an error.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// Each client has its own connection, so the Service spreads them over the members.
const clientsOfEachKind = 8

var keys = []string{
	"checked/compared-0", "checked/compared-1",
	"checked/listed-0", "checked/listed-1",
	"checked/watched-0", "checked/watched-1",
}

var started = make(chan struct{})

func main() {
	writer := connect(0)
	commands := writer.Watch(context.Background(), "command/", clientv3.WithPrefix(), clientv3.WithRev(1))
	for _, key := range keys {
		put(writer, key, 1)
	}
	report("written", 0, nil)
	for response := range commands {
		for _, event := range response.Events {
			run(writer, string(event.Kv.Key), string(event.Kv.Value))
		}
	}
}

func run(writer *clientv3.Client, command, argument string) {
	switch command {
	case "command/watch":
		for id := 1; id <= clientsOfEachKind; id++ {
			options := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify()}
			responses := connect(id).Watch(context.Background(), "checked/watched-", options...)
			<-responses
			go watch(id, responses)
		}
		for id := clientsOfEachKind + 1; id <= 2*clientsOfEachKind; id++ {
			lister := connect(id)
			// The first list must not spend its deadline on the first connection.
			if _, err := lister.Get(context.Background(), command); err != nil {
				log.Fatal(err)
			}
			go listForever(id, lister)
		}
		report("watching", 0, nil)
	case "command/start":
		close(started)
		go overwriteForever(writer)
	case "command/compare":
		report("txn", 0, compare(writer, argument))
	}
}

// value is large enough for a value file. It begins with a text that no other value has.
func value(key string, version int64) string {
	return fmt.Sprintf("version %d of %s;", version, key) + strings.Repeat(".", 4000)
}

func check(kv *mvccpb.KeyValue) error {
	if kv == nil || string(kv.Value) != value(string(kv.Key), kv.Version) {
		return fmt.Errorf("a wrong or missing value: %.120v", kv)
	}
	return nil
}

func put(client *clientv3.Client, key string, version int64) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_, err := client.Put(ctx, key, value(key, version))
	report("put", 0, err)
}

func overwriteForever(client *clientv3.Client) {
	for version := int64(2); ; version++ {
		put(client, "checked/watched-0", version)
		put(client, "checked/watched-1", version)
		time.Sleep(2 * time.Second)
	}
}

func listForever(id int, client *clientv3.Client) {
	<-started
	for {
		report("list", id, list(client))
		time.Sleep(time.Second)
	}
}

func list(client *clientv3.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	response, err := client.Get(ctx, "checked/listed-", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	if len(response.Kvs) != 2 {
		return fmt.Errorf("the list has %d keys", len(response.Kvs))
	}
	if err := check(response.Kvs[0]); err != nil {
		return err
	}
	return check(response.Kvs[1])
}

func watch(id int, responses clientv3.WatchChan) {
	overwrites := map[string]int64{}
	for response := range responses {
		if response.Err() != nil {
			report("event", id, response.Err())
		}
		for _, event := range response.Events {
			overwrites[string(event.Kv.Key)]++
			report("event", id, checkEvent(event, overwrites[string(event.Kv.Key)]))
		}
	}
	report("event", id, fmt.Errorf("the watch has ended"))
}

func checkEvent(event *clientv3.Event, overwrites int64) error {
	if err := check(event.PrevKv); err != nil {
		return err
	}
	if event.PrevKv.Version != overwrites || event.Kv.Version != overwrites+1 {
		return fmt.Errorf("overwrite %d has the versions %d and %d", overwrites, event.PrevKv.Version, event.Kv.Version)
	}
	return check(event.Kv)
}

func compare(client *clientv3.Client, key string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	isUnchanged := clientv3.Compare(clientv3.Value(key), "=", value(key, 1))
	response, err := client.Txn(ctx).If(isUnchanged).Then(clientv3.OpPut("compared", key)).Commit()
	if err == nil && !response.Succeeded {
		return fmt.Errorf("the comparison was false")
	}
	return err
}

func report(kind string, id int, err error) {
	if err == nil {
		fmt.Printf("%s %d ok\n", kind, id)
	} else {
		fmt.Printf("%s %d %q\n", kind, id, time.Now().Format(time.RFC3339Nano)+" "+err.Error())
	}
}

// connect has the settings of the chart's Go example. It also reports the attempts that the client library repeats.
func connect(id int) *clientv3.Client {
	endpoints, err := os.ReadFile("/etc/etcd/endpoints")
	if err != nil {
		log.Fatal(err)
	}
	files := transport.TLSInfo{TrustedCAFile: "/etc/etcd/ca.crt", CertFile: "/etc/etcd/tls.crt", KeyFile: "/etc/etcd/tls.key"}
	tls, err := files.ClientConfig()
	if err != nil {
		log.Fatal(err)
	}
	attempt := func(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		err := invoke(ctx, method, request, reply, cc, options...)
		if err != nil {
			report("attempt", id, err)
		}
		return err
	}
	stream := func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
		if id != 0 {
			report("stream", id, nil)
		}
		return open(ctx, desc, cc, method, options...)
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints:            []string{string(endpoints)},
		TLS:                  tls,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 5 * time.Second,
		DialOptions:          []grpc.DialOption{grpc.WithChainUnaryInterceptor(attempt), grpc.WithChainStreamInterceptor(stream)},
	})
	if err != nil {
		log.Fatal(err)
	}
	return client
}
