// A Go client with a connection Secret mounted at /etc/etcd. It reads its certificate for each connection, and ca.crt once.
package main

import (
	"context"
	"log"
	"os"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func main() {
	endpoints, err := os.ReadFile("/etc/etcd/endpoints")
	if err != nil {
		log.Fatal(err)
	}
	files := transport.TLSInfo{
		TrustedCAFile: "/etc/etcd/ca.crt",
		CertFile:      "/etc/etcd/tls.crt",
		KeyFile:       "/etc/etcd/tls.key",
	}
	tls, err := files.ClientConfig()
	if err != nil {
		log.Fatal(err)
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{string(endpoints)},
		TLS:       tls,
		// Without keepalives, calls and watches hang for about 15 minutes if the member's node loses power.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 5 * time.Second,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if _, err := client.Put(ctx, "shop/open", "yes"); err != nil {
		log.Fatal(err)
	}
}
