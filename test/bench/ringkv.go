//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// ringkvServer is a local cluster, coordinated by this process.
type ringkvServer struct {
	*localcluster.Cluster
	cancel  context.CancelFunc
	done    chan error
	options localcluster.Options
}

// startRingkv starts a new cluster and waits until it is ready. 0 partitions means the default.
func (r *run) startRingkv(ctx context.Context, nodes, replicas, partitions int) (*ringkvServer, error) {
	return r.startCluster(ctx, "ringkv", localcluster.Options{Nodes: nodes, ReplicationFactor: replicas, Partitions: partitions})
}

// startCluster starts a new cluster in the named directory, which it empties first, and waits until it is ready.
func (r *run) startCluster(ctx context.Context, dirName string, o localcluster.Options) (*ringkvServer, error) {
	s, err := r.launchCluster(dirName, o)
	if err != nil {
		return nil, err
	}
	if err := s.awaitReady(ctx); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// launchCluster is like startCluster, but does not wait.
func (r *run) launchCluster(dirName string, o localcluster.Options) (*ringkvServer, error) {
	var err error
	if o.Dir, err = r.emptyDir(dirName); err != nil {
		return nil, err
	}
	if o.Port = cmp.Or(o.Port, r.port); o.Port == 0 {
		if o.Port, err = localcluster.FreePort(max(o.Nodes, scaledNodes)); err != nil {
			return nil, err
		}
	}
	o.Binary, o.RestartDelay, o.NodeFlags = r.kvnode, 500*time.Millisecond, append([]string{"--log-level=warn"}, o.NodeFlags...)
	s := &ringkvServer{options: o}
	return s, s.start()
}

// start runs the cluster in its directory, creating the cluster if necessary.
func (s *ringkvServer) start() error {
	c, err := localcluster.Open(s.options)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.Cluster, s.cancel, s.done = c, cancel, make(chan error, 1)
	go func() { s.done <- errors.Join(c.Run(ctx), c.Close()) }()
	return nil
}

// awaitReady waits until the cluster has reached its desired state.
func (s *ringkvServer) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	since := time.Now()
	s.Rebalance()
	status, err := s.WaitFor(ctx, func(st *localcluster.Status) bool { return st.Ready() && st.ObservedAt.After(since) })
	if err != nil {
		return fmt.Errorf("%w: %v %v, see %s", err, status.Blocked, status.Notes, s.options.Dir)
	}
	return nil
}

func (s *ringkvServer) stop() {
	s.cancel()
	// An error during shutdown does not affect the results.
	if err := <-s.done; err != nil {
		fmt.Fprintln(os.Stderr, "bench: stop ringkv:", err)
	}
}

func (s *ringkvServer) nodes() []localcluster.Node {
	return s.Status(context.Background()).Nodes
}

func (s *ringkvServer) addresses() (out []string) {
	for _, n := range s.nodes() {
		out = append(out, n.RESP)
	}
	return out
}

// clusterAddresses returns the addresses for Redis Cluster clients.
func (s *ringkvServer) clusterAddresses() (out []string) {
	for _, n := range s.nodes() {
		out = append(out, n.Cluster)
	}
	return out
}

func (s *ringkvServer) pids() (pids []int, err error) {
	for _, n := range s.nodes() {
		if n.PID == 0 {
			err = fmt.Errorf("node %s is not running: %s", n.Name, n.LastExit)
		}
		pids = append(pids, n.PID)
	}
	return pids, err
}
