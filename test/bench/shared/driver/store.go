package main

import (
	"crypto/tls"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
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
	compression int
	clients     int
	duration    time.Duration
	slice       time.Duration
	folder      string
	prefix      string
	tls         transport.TLSInfo
	attempts    uint
	seed        uint64
	connections []*clientv3.Client
	steadySettings
	relaySettings
	applicationSettings
}

// connect opens the connections that the clients share. Each connection has one member, and the members are used in rotation.
func (s *store) connect() error {
	// gRPC's default backoff of a second would be counted as restart time.
	retry := grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: 10 * time.Millisecond, Multiplier: 1, MaxDelay: 10 * time.Millisecond},
		MinConnectTimeout: time.Minute,
	})
	tlsConfig, err := s.clientTLS()
	if err != nil {
		return err
	}
	endpoints := strings.Split(s.endpoint, ",")
	for number := range min(s.clients, maxConnections) {
		connection, err := clientv3.New(clientv3.Config{
			Endpoints:       []string{endpoints[number%len(endpoints)]},
			TLS:             tlsConfig,
			MaxUnaryRetries: s.attempts,
			DialOptions:     []grpc.DialOption{retry},
			Logger:          zap.NewNop(),
		})
		if err != nil {
			return err
		}
		s.connections = append(s.connections, connection)
	}
	return nil
}

// clientTLS returns nil if the step has no certificates.
func (s *store) clientTLS() (*tls.Config, error) {
	if s.tls.Empty() {
		return nil, nil
	}
	return s.tls.ClientConfig()
}

// connection returns the connection of the client with this number.
func (s *store) connection(client int) *clientv3.Client {
	return s.connections[client%len(s.connections)]
}
