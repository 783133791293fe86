package redisimport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Download fetches a snapshot of a server, or of each primary of its Redis Cluster. The downloaded bytes are also
// written to received, from several goroutines.
func Download(ctx context.Context, o *Origin, received io.Writer) (Source, error) {
	before, err := o.stableTopology(ctx)
	if err != nil {
		return nil, err
	}
	sources := make([]Source, len(before.servers))
	err = inParallel(ctx, len(sources), func(ctx context.Context, i int) error {
		server := before.servers[i]
		conn, _, err := (&replStream{origin: server}).begin(ctx)
		if err != nil {
			return err
		}
		defer conn.Close()
		sources[i], err = receiveFile(ctx, server, conn, received)
		return err
	})
	if err == nil {
		err = o.checkUnchanged(ctx, before)
	}
	all := combine(sources)
	if err != nil {
		return nil, errors.Join(err, all.Close())
	}
	return all, nil
}

// inParallel calls f for 0 to n-1, and returns the first error, which cancels the other calls.
func inParallel(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			if err := f(ctx, i); err != nil {
				cancel(err)
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// receiveFile stores the snapshot that a server is about to send in a temporary file, which is deleted when the source
// is closed.
func receiveFile(ctx context.Context, o *Origin, conn *respclient.Conn, received io.Writer) (Source, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	file, err := os.CreateTemp("", "ringkv-import-")
	if err != nil {
		return nil, err
	}
	err = Receive(conn.Stream(), io.MultiWriter(file, received))
	if err = errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(file.Name()) // the earlier error takes precedence
		if errors.Is(err, io.EOF) || isServerError(err) {
			err = fmt.Errorf("%w. Check the server's log for the reason. %s", err, scanAdvice)
		}
		return nil, fmt.Errorf("receive keys from %s: %w", o, err)
	}
	indexes, err := o.indexes(ctx)
	if err != nil {
		_ = os.Remove(file.Name()) // the earlier error takes precedence
		return nil, fmt.Errorf("read the search indexes of %s: %w", o, err)
	}
	return &tempFileSource{&snapshot{path: file.Name(), live: indexes}, file.Name()}, nil
}

// streamDatabase returns the database that is selected in the replication stream after a received snapshot. A primary starts
// with a SELECT, but a replica only relays what it gets.
func streamDatabase(received Source) (int, error) {
	file, err := os.Open(received.(*tempFileSource).path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	snapshot, err := rdb.NewFile(file)
	if err != nil {
		return 0, err
	}
	_, _ = snapshot.Next() // reads the AUX fields; Check reports errors
	return int(max(parseInt([]byte(snapshot.AuxFields()["repl-stream-db"])), 0)), nil
}
