package main

import (
	"context"
	"path"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// streamObserver records the ends of a client's gRPC streams, which the client hides by opening new ones. It changes no message.
type streamObserver struct {
	history     *history
	application int
	// createdWatches gets a value for each of the first watches that a member confirms.
	createdWatches chan struct{}
}

type observedStream struct {
	grpc.ClientStream
	observer *streamObserver
	method   string
}

func newStreamObserver(h *history, application int) *streamObserver {
	return &streamObserver{h, application, make(chan struct{}, watchesPerApplication)}
}

func (o *streamObserver) intercept(ctx context.Context, description *grpc.StreamDesc, connection *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := open(ctx, description, connection, method, options...)
	if err != nil {
		return nil, err
	}
	return &observedStream{stream, o, path.Base(method)}, nil
}

func (s *observedStream) RecvMsg(message any) error {
	err := s.ClientStream.RecvMsg(message)
	if err != nil {
		s.observer.history.add(record{"kind": "stream-ended", "application": s.observer.application, "method": s.method}.withError(err))
	} else if response, ok := message.(*etcdserverpb.WatchResponse); ok && response.Created {
		select {
		case s.observer.createdWatches <- struct{}{}:
		default:
		}
	}
	return err
}
