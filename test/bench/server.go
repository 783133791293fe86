//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tcp"
)

// server is a running store.
type server interface {
	// addresses returns the client addresses.
	addresses() []string
	pids() ([]int, error)
	// stop stops the store and waits for it to exit. Its data is kept.
	stop()
}

// startTimeout bounds the wait for a store to become ready.
const startTimeout = 2 * time.Minute

// await calls ready until it returns no error.
func await(ctx context.Context, ready func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		err := ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(2 * time.Millisecond):
		}
	}
}

// checkHasKey returns nil if the Redis server at address has the key.
func checkHasKey(ctx context.Context, address, key string) error {
	conn, err := respclient.Dial(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	reply, err := conn.Do(ctx, "GET", key)
	if err == nil && reply.Null {
		err = fmt.Errorf("%s has no key %s", address, key)
	}
	return err
}

// send runs one command on a new connection.
func send(ctx context.Context, s server, words ...string) error {
	conn, err := respclient.Dial(ctx, s.addresses()[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Do(ctx, words...)
	return err
}

// commandsField is the field of INFO stats that counts the commands.
const commandsField = "total_commands_processed"

// infoField returns a numeric field from a section of INFO.
func infoField(ctx context.Context, address, section, name string) (float64, error) {
	conn, err := respclient.Dial(ctx, address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	reply, err := conn.Do(ctx, "INFO", section)
	if err != nil {
		return 0, err
	}
	_, rest, found := strings.Cut(string(reply.Text), "\n"+name+":")
	if !found {
		return 0, fmt.Errorf("INFO %s has no field %s", section, name)
	}
	value, _, _ := strings.Cut(rest, "\r")
	return strconv.ParseFloat(value, 64)
}

// freeAddress returns an unused loopback address.
func freeAddress() (string, error) {
	l, err := tcp.Listen("127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}

// emptyDir returns an empty data directory.
func (r *run) emptyDir(name string) (string, error) {
	dir := filepath.Join(r.dir, "data", name)
	return dir, os.RemoveAll(dir)
}

// redisServer is one redis-server.
type redisServer struct {
	*process
	address string
}

// startRedis starts a redis-server in dir with the given appendfsync policy, always or everysec. It does not wait for
// the server to load its data.
func startRedis(program, dir, appendfsync string, more ...string) (*redisServer, error) {
	address, err := freeAddress()
	if err != nil {
		return nil, err
	}
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	p, err := startProcess(dir, program, append([]string{"--bind", "127.0.0.1", "--port", port, "--dir", dir,
		"--appendonly", "yes", "--appendfsync", appendfsync, "--save", "", "--enable-debug-command", "no"}, more...)...)
	return &redisServer{p, address}, err
}

// startEmptyRedis starts a redis-server without data and waits until it is ready.
func (r *run) startEmptyRedis(ctx context.Context, appendfsync string) (*redisServer, error) {
	dir, err := r.emptyDir("redis")
	if err != nil {
		return nil, err
	}
	s, err := startRedis(r.redis, dir, appendfsync)
	if err != nil {
		return nil, err
	}
	if err := await(ctx, s.ping); err != nil {
		s.stop()
		return nil, fmt.Errorf("redis-server did not start, see %s.log: %w", dir, err)
	}
	return s, nil
}

func (s *redisServer) ping(ctx context.Context) error {
	conn, err := respclient.Dial(ctx, s.address)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Do(ctx, "PING")
	return err
}

func (s *redisServer) addresses() []string  { return []string{s.address} }
func (s *redisServer) pids() ([]int, error) { return []int{s.pid()}, nil }

// etcdServer is a cluster of etcd processes.
type etcdServer struct {
	members []*process
	clients []string
	args    [][]string
	dirs    []string
	program string
}

// startEmptyEtcd starts three members with default settings and waits until they are healthy.
func (r *run) startEmptyEtcd(ctx context.Context) (*etcdServer, error) {
	dir, err := r.emptyDir("etcd")
	if err != nil {
		return nil, err
	}
	const members = 3
	s := &etcdServer{program: r.etcd}
	var peers []string
	cluster := ""
	for i := range members {
		client, err1 := freeAddress()
		peer, err2 := freeAddress()
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		s.clients, peers = append(s.clients, client), append(peers, peer)
		if i > 0 {
			cluster += ","
		}
		cluster += "m" + strconv.Itoa(i) + "=http://" + peer
	}
	for i := range members {
		own := filepath.Join(dir, "m"+strconv.Itoa(i))
		s.dirs = append(s.dirs, own)
		s.args = append(s.args, []string{"--name", "m" + strconv.Itoa(i), "--data-dir", own, "--log-level", "error",
			"--listen-client-urls", "http://" + s.clients[i], "--advertise-client-urls", "http://" + s.clients[i],
			"--listen-peer-urls", "http://" + peers[i], "--initial-advertise-peer-urls", "http://" + peers[i],
			"--initial-cluster", cluster, "--initial-cluster-state", "new"})
		s.members = append(s.members, nil)
		if err := s.startMember(i); err != nil {
			s.stop()
			return nil, err
		}
	}
	for i := range members {
		if err := await(ctx, func(ctx context.Context) error { return s.healthy(ctx, i) }); err != nil {
			s.stop()
			return nil, fmt.Errorf("etcd did not start, see %s: %w", dir, err)
		}
	}
	return s, nil
}

func (s *etcdServer) startMember(i int) (err error) {
	s.members[i], err = startProcess(s.dirs[i], s.program, s.args[i]...)
	return err
}

func (s *etcdServer) addresses() []string { return s.clients }

func (s *etcdServer) pids() (pids []int, err error) {
	for _, m := range s.members {
		pids = append(pids, m.pid())
	}
	return pids, nil
}

func (s *etcdServer) stop() {
	for _, m := range s.members {
		if m != nil {
			m.kill() // the data is disposable
		}
	}
}
