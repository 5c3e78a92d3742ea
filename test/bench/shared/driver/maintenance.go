package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func (s *store) compact(ctx context.Context) error {
	client := s.connection(0)
	current, err := client.Get(ctx, writerKey)
	if err != nil {
		return err
	}
	revision := current.Header.Revision
	if _, err := client.Compact(ctx, revision, clientv3.WithCompactPhysical()); err != nil {
		return err
	}
	if _, err := client.Get(ctx, writerKey, clientv3.WithRev(revision-1)); !errors.Is(err, rpctypes.ErrCompacted) {
		return fmt.Errorf("a read of a compacted revision was not refused as compacted: %v", err)
	}
	return nil
}

// snapshot streams a snapshot and checks it. Without a file, it discards the bytes.
func (s *store) snapshot(ctx context.Context) error {
	response, err := s.connection(0).SnapshotWithVersion(ctx)
	if err != nil {
		return err
	}
	defer response.Snapshot.Close()
	if s.file == "" {
		return s.checkSnapshot(response.Snapshot)
	}
	file, err := os.Create(s.file)
	if err != nil {
		return err
	}
	return errors.Join(s.checkSnapshot(io.TeeReader(response.Snapshot, file)), file.Sync(), file.Close())
}

// checkSnapshot reads a snapshot, and checks its size and the SHA-256 at its end.
func (s *store) checkSnapshot(snapshot io.Reader) error {
	reader := bufio.NewReaderSize(snapshot, 1<<20)
	digest := sha256.New()
	size := 0
	for atEnd := false; !atEnd; {
		chunk, err := reader.Peek(reader.Size())
		if atEnd = err == io.EOF; err != nil && !atEnd {
			return err
		}
		// The last bytes stay in the reader, because they may be the checksum.
		body := chunk[:max(0, len(chunk)-sha256.Size)]
		digest.Write(body)
		size += len(body)
		reader.Discard(len(body))
	}
	if checksum, _ := reader.Peek(reader.Buffered()); !bytes.Equal(checksum, digest.Sum(nil)) {
		return errors.New("the snapshot does not match its checksum")
	}
	if size < s.keys*s.valueBytes {
		return fmt.Errorf("the snapshot has %d bytes, too few for the store's values", size)
	}
	return nil
}

func (s *store) hash(ctx context.Context) error {
	_, err := s.connection(0).HashKV(ctx, s.endpoint, 0)
	return err
}

func (s *store) defragment(ctx context.Context) error {
	_, err := s.connection(0).Defragment(ctx, s.endpoint)
	return err
}
