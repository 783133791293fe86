//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
)

const kvrocksUnsynced = "Kvrocks, without syncs"

// kvrocksServer is one Kvrocks process with disposable data.
type kvrocksServer struct {
	redisServer
	dir string
}

// startKvrocks starts Kvrocks without data or compression, and waits until it is ready.
func (r *run) startKvrocks(ctx context.Context, more ...string) (*kvrocksServer, error) {
	if r.kvrocks == "" {
		return nil, errors.New("pass the path of kvrocks with -kvrocks")
	}
	dir, err := r.emptyDir("kvrocks")
	if err != nil {
		return nil, err
	}
	address, err := freeAddress()
	if err != nil {
		return nil, err
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	p, err := startProcess(dir, r.kvrocks,
		append([]string{"--bind", host, "--port", port, "--dir", dir, "--workers", "2", "--rocksdb.compression", "no"}, more...)...)
	if err != nil {
		return nil, err
	}
	s := &kvrocksServer{redisServer{p, address}, dir}
	if err := await(ctx, s.ping); err != nil {
		s.stop()
		return nil, fmt.Errorf("kvrocks did not start, see %s.log: %w", dir, err)
	}
	return s, nil
}

func (s *kvrocksServer) stop() {
	s.kill()
	_ = os.RemoveAll(s.dir) // the next start removes what is left
}
