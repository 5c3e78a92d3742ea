package main

import (
	"bytes"
	"context"
	"io"
	"log"
	"net"
	"time"
)

const (
	relayChunkBytes = 64 << 10
	// maxDelayedChunks limits what one direction of a connection holds. Beyond it, the sender has to wait.
	maxDelayedChunks = 1024
	probesPerSecond  = 10
)

type relaySettings struct {
	listen, target, echo string
	roundTrip            time.Duration
}

// relay forwards TCP connections with half of the round trip in each direction, until the process is stopped.
// Connections to the echo address take the same path to an echo server, so that a probe can measure the delay.
func (s *store) relay() error {
	var listeners [3]net.Listener
	for i, address := range []string{s.listen, s.echo, "127.0.0.1:0"} {
		var err error
		if listeners[i], err = net.Listen("tcp", address); err != nil {
			return err
		}
	}
	peers, probes, echoServer := listeners[0], listeners[1], listeners[2]
	ended := make(chan error, len(listeners))
	go func() { ended <- serve(peers, s.forwardTo(s.target)) }()
	go func() { ended <- serve(probes, s.forwardTo(echoServer.Addr().String())) }()
	go func() { ended <- serve(echoServer, func(client net.Conn) { io.Copy(client, client) }) }()
	report(figures{"listening": 1})
	return <-ended
}

func serve(listener net.Listener, handle func(net.Conn)) error {
	for {
		client, err := listener.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer client.Close()
			handle(client)
		}()
	}
}

func (s *store) forwardTo(target string) func(net.Conn) {
	return func(client net.Conn) {
		server, err := net.Dial("tcp", target)
		if err != nil {
			// The member has not started yet, and its peer will connect again.
			return
		}
		go copyDelayed(server, client, s.roundTrip/2)
		copyDelayed(client, server, s.roundTrip/2)
	}
}

// copyDelayed writes each chunk a fixed time after it arrived, so the delays of consecutive chunks do not add up.
// It closes the destination at the end, which also ends the opposite direction.
func copyDelayed(to, from net.Conn, delay time.Duration) {
	defer to.Close()
	timer, err := newPreciseTimer()
	if err != nil {
		log.Fatal(err)
	}
	defer timer.close()
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, maxDelayedChunks)
	go func() {
		defer close(chunks)
		buffer := make([]byte, relayChunkBytes)
		for {
			size, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{bytes.Clone(buffer[:size]), time.Now().Add(delay)}
		}
	}()
	for each := range chunks {
		if err := timer.sleepUntil(each.due); err != nil {
			log.Fatal(err)
		}
		if _, err := to.Write(each.data); err != nil {
			from.Close()
		}
	}
}

// probeRelay times single bytes through the relay's echo address until the context ends.
func (s *store) probeRelay(ctx context.Context, record func(sent time.Time)) error {
	connection, err := net.Dial("tcp", s.echo)
	if err != nil {
		return err
	}
	defer connection.Close()
	probe := make([]byte, 1)
	for ctx.Err() == nil {
		sent := time.Now()
		if _, err := connection.Write(probe); err != nil {
			return err
		}
		if _, err := connection.Read(probe); err != nil {
			return err
		}
		record(sent)
		time.Sleep(time.Second / probesPerSecond)
	}
	return ctx.Err()
}
