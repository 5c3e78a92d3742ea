package main

import (
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// The health checks have HAProxy's defaults: inter 2s, fall 3 and rise 2.
const (
	checkEvery      = 2 * time.Second
	checksToFall    = 3
	checksToRise    = 2
	backendDialTime = time.Second
)

type backend struct {
	url    string
	isDown atomic.Bool
}

// loadBalancer assigns new TCP connections in rotation to the members whose /readyz passes.
// Like HAProxy and a Kubernetes Service, it leaves the connections of a failing member open.
type loadBalancer struct {
	backends    []*backend
	connections atomic.Int64
}

// recordBalancedHistory records the history of clients whose only endpoint is a load balancer.
func (s *store) recordBalancedHistory() error {
	balancer := &loadBalancer{}
	for _, url := range strings.Split(s.endpoint, ",") {
		member := &backend{url: url}
		balancer.backends = append(balancer.backends, member)
		go member.followReadiness()
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go func() { log.Fatal(serve(listener, balancer.forward)) }()
	s.endpoint = "http://" + listener.Addr().String()
	return s.recordHistory()
}

// forward tries the next member if one does not accept the connection, as HAProxy's option redispatch does.
func (b *loadBalancer) forward(client net.Conn) {
	var ready []*backend
	for _, member := range b.backends {
		if !member.isDown.Load() {
			ready = append(ready, member)
		}
	}
	first := int(b.connections.Add(1) - 1)
	for attempt := range ready {
		address := strings.TrimPrefix(ready[(first+attempt)%len(ready)].url, "http://")
		server, err := net.DialTimeout("tcp", address, backendDialTime)
		if err != nil {
			continue
		}
		go func() {
			io.Copy(server, client)
			server.Close()
		}()
		io.Copy(client, server)
		return
	}
}

func (b *backend) followReadiness() {
	client := http.Client{Timeout: checkEvery, Transport: &http.Transport{DisableKeepAlives: true}}
	passed, failed := 0, 0
	for range time.Tick(checkEvery) {
		response, err := client.Get(b.url + "/readyz")
		if err == nil {
			response.Body.Close()
		}
		if err == nil && response.StatusCode == http.StatusOK {
			passed, failed = passed+1, 0
		} else {
			passed, failed = 0, failed+1
		}
		if passed == checksToRise || failed == checksToFall {
			b.isDown.Store(failed > 0)
		}
	}
}
