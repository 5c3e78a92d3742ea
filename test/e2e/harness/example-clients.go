// Runs the chart's Go example several times over, each with its own connection. The test renames the example's main
// to example, and lets it call writeForever. Each put prints: client, Unix milliseconds, key, and a revision or an error.
package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const clients = 12

var started atomic.Int32

func main() {
	for range clients {
		go example()
		time.Sleep(17 * time.Millisecond)
	}
	select {}
}

func writeForever(client *clientv3.Client) {
	id := started.Add(1)
	for sequence := 0; ; sequence++ {
		key := fmt.Sprintf("appended/example-%d/%07d", id, sequence)
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		response, err := client.Put(ctx, key, key)
		cancel()
		if err == nil {
			fmt.Printf("put %d %d %s %d\n", id, time.Now().UnixMilli(), key, response.Header.Revision)
		} else {
			fmt.Printf("put %d %d %s %q\n", id, time.Now().UnixMilli(), key, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}
