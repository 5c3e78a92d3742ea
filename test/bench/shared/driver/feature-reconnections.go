package main

import (
	"crypto/tls"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// reconnections opens a TLS connection for each read. A server may decline to resume a session, so the figure
// "resumedPercent" reports how often it did.
func reconnections(offersSession bool) func(*featureSession) (featureLoad, error) {
	return func(f *featureSession) (featureLoad, error) {
		config, err := f.clientTLS()
		if err != nil {
			return featureLoad{}, err
		}
		// etcd's configuration would read the certificate's files for each handshake.
		certificate, err := tls.LoadX509KeyPair(f.tls.CertFile, f.tls.KeyFile)
		config.GetClientCertificate, config.Certificates = nil, []tls.Certificate{certificate}
		if offersSession {
			config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		}
		var resumed atomic.Int64
		result := figures{}
		return featureLoad{
			figures: result,
			run: func(call featureCall) error {
				isResumed, err := f.readOnNewConnection(config, f.anyRange(call.Rand, f.Size))
				if isResumed {
					resumed.Add(1)
				}
				return err
			},
			verify: func() error {
				result["resumedPercent"] = 100 * float64(resumed.Load()) / float64(f.calls)
				return nil
			},
		}, err
	}
}

func (f *featureSession) readOnNewConnection(config *tls.Config, pods []*entry) (isResumed bool, _ error) {
	address := "passthrough:///" + strings.TrimPrefix(f.Endpoint, "https://")
	connection, err := grpc.NewClient(address, grpc.WithTransportCredentials(credentials.NewTLS(config)))
	if err != nil {
		return false, err
	}
	defer connection.Close()
	var server peer.Peer
	request := &pb.RangeRequest{Key: []byte(pods[0].key), RangeEnd: []byte(rangeEnd(pods))}
	response, err := pb.NewKVClient(connection).Range(f.ctx, request, grpc.Peer(&server))
	if err != nil {
		return false, err
	}
	return server.AuthInfo.(credentials.TLSInfo).State.DidResume, checkEntries(response.Kvs, pods)
}
