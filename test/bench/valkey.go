//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/ringkv/ringkv/internal/respclient"
)

// valkeyServer is Valkey, or Redis 7.2 or later, with two replicas. Its clients send WAITAOF 1 1 after each write, so
// the write is on two of three disks, as with ringkv.
type valkeyServer struct {
	primary  *redisServer
	replicas []*redisServer
}

// If confirmedCommand precedes a typedCommand, every command is followed by confirmation, which is WAITAOF 1 1.
const (
	confirmedCommand = "confirmed"
	confirmation     = "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$4\r\n1000\r\n"
)

// startEmptyValkey starts a primary and two replicas without data, and waits until replication works.
func (r *run) startEmptyValkey(ctx context.Context) (*valkeyServer, error) {
	dir, err := r.emptyDir("valkey")
	if err != nil {
		return nil, err
	}
	v := new(valkeyServer)
	if v.primary, err = startRedis(r.valkey, dir+"/primary", "always"); err != nil {
		return nil, err
	}
	host, port, err := net.SplitHostPort(v.primary.address)
	for i := 0; i < 2 && err == nil; i++ {
		var replica *redisServer
		if replica, err = startRedis(r.valkey, fmt.Sprintf("%s/replica%d", dir, i), "always", "--replicaof", host+" "+port); err == nil {
			v.replicas = append(v.replicas, replica)
		}
	}
	if err == nil {
		err = await(ctx, v.checkReplication)
	}
	if err != nil {
		v.stop()
		return nil, fmt.Errorf("valkey did not start, see %s: %w", dir, err)
	}
	return v, nil
}

// checkReplication returns nil if a write reaches the disks of both replicas.
func (v *valkeyServer) checkReplication(ctx context.Context) error {
	conn, err := respclient.Dial(ctx, v.primary.address)
	if err != nil {
		return err
	}
	defer conn.Close()
	if reply, err := conn.Do(ctx, "SET", "confirmed", "yes"); err != nil || reply.Err() != nil {
		return fmt.Errorf("SET: %w, %w", err, reply.Err())
	}
	reply, err := conn.Do(ctx, "WAITAOF", "1", "2", "100")
	if err != nil {
		return err
	}
	return checkWaitAOF(reply, 2)
}

// checkWaitAOF returns nil if a WAITAOF reply confirms the local disk and at least the given number of replicas.
func checkWaitAOF(reply *respclient.Reply, replicas int) error {
	if err := reply.Err(); err != nil {
		return err
	}
	if len(reply.Elements) != 2 {
		return fmt.Errorf("WAITAOF returned %d elements", len(reply.Elements))
	}
	here, err1 := strconv.Atoi(string(reply.Elements[0].Text))
	there, err2 := strconv.Atoi(string(reply.Elements[1].Text))
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if here < 1 || there < replicas {
		return fmt.Errorf("a write is on the disks of %d primaries and %d replicas", here, there)
	}
	return nil
}

func (v *valkeyServer) addresses() []string { return v.primary.addresses() }

func (v *valkeyServer) pids() ([]int, error) {
	pids := []int{v.primary.pid()}
	for _, s := range v.replicas {
		pids = append(pids, s.pid())
	}
	return pids, nil
}

func (v *valkeyServer) stop() {
	for _, s := range v.replicas {
		s.stop()
	}
	v.primary.stop()
}
