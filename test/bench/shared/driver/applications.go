package main

import (
	"bufio"
	"context"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// applicationSettings describes the clients of a mild fault.
type applicationSettings struct {
	oneEndpoint    bool
	user           string
	password       string
	keepAliveTTL   int64
	shortLeaseRate int
	renewal        string
	leasesOnFirst  bool
	leaderStreams  int
}

// recordApplications runs the clients of a mild fault. test/bench/faults/mild/observations.ts describes its records.
// After a line on its standard input, it grants no more leases and ends every wait. It exits when that input closes.
func (s *store) recordApplications() error {
	h := &history{output: bufio.NewWriter(os.Stdout)}
	go h.flushRegularly()
	finish := make(chan struct{})
	go func() {
		input := bufio.NewScanner(os.Stdin)
		if input.Scan() {
			close(finish)
		}
		for input.Scan() {
		}
		os.Exit(0)
	}()
	ctx := context.Background()
	endpoints := strings.Split(s.endpoint, ",")
	for number := range s.clients {
		if err := s.startWaitingApplication(ctx, h, number, endpoints, finish); err != nil {
			return err
		}
	}
	var clients []*clientv3.Client
	var calls []scheduled
	for member, endpoint := range endpoints {
		client, err := s.connectToMember(endpoint)
		if err != nil {
			return err
		}
		if err := h.watchDeletions(ctx, client, member); err != nil {
			return err
		}
		if member < s.leaderStreams {
			if err := h.openLeaderStreams(ctx, client, member); err != nil {
				return err
			}
		}
		s.addOtherEndpoints(client, endpoints)
		clients, calls = append(clients, client), append(calls, h.calls(client, s.prefix))
	}
	go h.grantShortLeases(ctx, clients, s.applicationSettings, finish)
	return atFixedRate(ctx, s.rate, stepTimeout, func(ctx context.Context, number int, due time.Time) error {
		// Each client makes two puts and two gets in turn.
		return calls[number/4%len(calls)](ctx, number, due)
	})
}

// connectToMember returns a client with one endpoint, so that its first streams are on a known member.
func (s *store) connectToMember(endpoint string, options ...grpc.DialOption) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{
		Endpoints:   []string{endpoint},
		Username:    s.user,
		Password:    s.password,
		DialTimeout: time.Minute,
		DialOptions: append(options, grpc.WithNoProxy()),
		Logger:      zap.NewNop(),
	})
}

// addOtherEndpoints lets a client use all members, unless it must keep one endpoint. Its open streams stay where they are.
func (s *store) addOtherEndpoints(client *clientv3.Client, endpoints []string) {
	if !s.oneEndpoint {
		client.SetEndpoints(endpoints...)
	}
}

// withError adds the error to a record, if there is one.
func (line record) withError(err error) record {
	if err != nil {
		line["error"] = err.Error()
	}
	return line
}
