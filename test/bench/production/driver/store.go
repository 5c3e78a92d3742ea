package main

import (
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const maxConnections = 10

// store is the member under test, with the settings of the step.
type store struct {
	endpoint    string
	keys        int
	from        int
	file        string
	learner     string
	valueBytes  int
	clients     int
	duration    time.Duration
	connections []*clientv3.Client
}

// connect opens the connections that the clients share.
func (s *store) connect() error {
	// gRPC's default backoff of a second would be counted as restart time.
	retry := grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: 10 * time.Millisecond, Multiplier: 1, MaxDelay: 10 * time.Millisecond},
		MinConnectTimeout: time.Minute,
	})
	for range min(s.clients, maxConnections) {
		connection, err := clientv3.New(clientv3.Config{
			Endpoints:   []string{s.endpoint},
			DialOptions: []grpc.DialOption{retry},
			Logger:      zap.NewNop(),
		})
		if err != nil {
			return err
		}
		s.connections = append(s.connections, connection)
	}
	return nil
}

// connection returns the connection of the client with this number.
func (s *store) connection(client int) *clientv3.Client {
	return s.connections[client%len(s.connections)]
}
