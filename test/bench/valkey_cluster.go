//go:build linux

package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/respclient"
)

// valkeyClusterServer is a Valkey Cluster whose primaries have two replicas each, with the durability of valkeyServer.
type valkeyClusterServer struct{ servers []*redisServer }

const valkeyReplicas = 2

func (r *run) startValkeyCluster(ctx context.Context, primaries int) (_ *valkeyClusterServer, err error) {
	dir, err := r.emptyDir("valkey-cluster")
	if err != nil {
		return nil, err
	}
	c := new(valkeyClusterServer)
	defer func() {
		if err != nil {
			c.stop()
			err = fmt.Errorf("the Valkey Cluster did not start, see %s: %w", dir, err)
		}
	}()
	create := []string{"--cluster-yes", "--cluster-replicas", strconv.Itoa(valkeyReplicas), "--cluster", "create"}
	for i := range primaries * (1 + valkeyReplicas) {
		bus, err := freeAddress()
		if err != nil {
			return nil, err
		}
		_, busPort, _ := net.SplitHostPort(bus)
		s, err := startRedis(r.valkey, fmt.Sprintf("%s/%d", dir, i), "always",
			"--cluster-enabled", "yes", "--cluster-port", busPort, "--repl-diskless-sync-delay", "0")
		if err != nil {
			return nil, err
		}
		c.servers, create = append(c.servers, s), append(create, s.address)
		if err := await(ctx, s.ping); err != nil {
			return nil, err
		}
	}
	if out, err := exec.CommandContext(ctx, "redis-cli", create...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("redis-cli: %w: %s", err, out)
	}
	return c, await(ctx, func(ctx context.Context) error { return c.checkReady(ctx, primaries*valkeyReplicas) })
}

// checkReady returns nil if all servers know all slots, and the replicas are in sync and write their append-only files.
func (c *valkeyClusterServer) checkReady(ctx context.Context, replicas int) error {
	var all strings.Builder
	for _, s := range c.servers {
		conn, err := respclient.Dial(ctx, s.address)
		if err != nil {
			return err
		}
		defer conn.Close()
		for _, command := range [][]string{{"CLUSTER", "INFO"}, {"INFO", "replication", "persistence"}} {
			reply, err := conn.Do(ctx, command...)
			if err != nil {
				return err
			}
			all.Write(reply.Text)
		}
	}
	for field, want := range map[string]int{
		"cluster_state:ok": len(c.servers), "aof_rewrite_in_progress:0": len(c.servers), "master_link_status:up": replicas,
	} {
		if n := strings.Count(all.String(), field); n != want {
			return fmt.Errorf("%d servers report %s instead of %d", n, field, want)
		}
	}
	return nil
}

func (c *valkeyClusterServer) stop() {
	for _, s := range c.servers {
		s.kill() // the data is disposable
	}
}
