// Clients that write values of 10 KiB, which compress to a quarter.
//
//	fill KEYS            creates the keys in large transactions, and exits
//	overwrite KEYS RATE  overwrites RATE keys per second, however long the puts take
//
// Each overwrite prints the Unix milliseconds at which it ended, its milliseconds, and "ok" or an error.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	valueBytes = 10 * 1024
	// Each client has its own connection, so the Service spreads them over the members.
	connections = 8
	keysPerTxn  = 100
)

func main() {
	// The library's warnings about failed calls would fill the log until the kubelet rotates it.
	os.Setenv("ETCD_CLIENT_DEBUG", "error")
	var clients [connections]*clientv3.Client
	for i := range clients {
		clients[i] = connect()
	}
	keys := must(strconv.Atoi(os.Args[2]))
	if os.Args[1] == "fill" {
		fill(clients[:4], keys)
	} else {
		overwrite(clients[:], keys, must(strconv.Atoi(os.Args[3])))
	}
}

func fill(clients []*clientv3.Client, keys int) {
	var running sync.WaitGroup
	running.Add(len(clients))
	for i, client := range clients {
		go func() {
			defer running.Done()
			for first := i * keysPerTxn; first < keys; first += len(clients) * keysPerTxn {
				var puts []clientv3.Op
				for number := first; number < min(first+keysPerTxn, keys); number++ {
					puts = append(puts, clientv3.OpPut(key(number), value()))
				}
				must(client.Txn(context.Background()).Then(puts...).Commit())
			}
		}()
	}
	running.Wait()
}

func overwrite(clients []*clientv3.Client, keys, rate int) {
	start := time.Now()
	for i := 0; ; i++ {
		time.Sleep(time.Until(start.Add(time.Duration(i) * time.Second / time.Duration(rate))))
		go put(clients[i%len(clients)], key(i*7919%keys))
	}
}

func put(client *clientv3.Client, key string) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	result := "ok"
	if _, err := client.Put(ctx, key, value()); err != nil {
		result = strconv.Quote(err.Error())
	}
	fmt.Printf("%d %d %s\n", time.Now().UnixMilli(), time.Since(start).Milliseconds(), result)
}

func key(number int) string {
	return fmt.Sprintf("large/%08d", number)
}

func value() string {
	bytes := make([]byte, valueBytes)
	must(rand.Read(bytes[:valueBytes/4]))
	return string(bytes)
}

// connect has the settings of the chart's Go example.
func connect() *clientv3.Client {
	files := transport.TLSInfo{TrustedCAFile: "/etc/etcd/ca.crt", CertFile: "/etc/etcd/tls.crt", KeyFile: "/etc/etcd/tls.key"}
	client := must(clientv3.New(clientv3.Config{
		Endpoints:            []string{string(must(os.ReadFile("/etc/etcd/endpoints")))},
		TLS:                  must(files.ClientConfig()),
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 5 * time.Second,
	}))
	// The first put must not spend its deadline on the first connection.
	must(client.Get(context.Background(), key(0)))
	return client
}

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}
