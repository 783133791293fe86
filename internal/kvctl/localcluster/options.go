package localcluster

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/ringkv/ringkv/internal/kv/coordinator"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Options say what cluster to run. Those of the first group count only for a new
// folder: an existing one knows its own.
type Options struct {
	Nodes             int         // n1, n2, ...; 0 means 3
	ReplicationFactor int         // 0 means 3, or Nodes if that is less
	Partitions        int         // a power of two; 0 means coordinator.FirstPartitions
	Databases         ring.Layout // which databases are whole
	VirtualNodes      int         // 0 means 128
	Zones             []string    // given to nodes in turn; empty means no zones
	// Seeds are nodes that somebody else starts, and stops in the end: the Cluster
	// coordinates them and no more. Binary, Nodes, Zones and Port have no meaning
	// then. Empty means that the Cluster runs its nodes itself.
	Seeds []NewNode

	// Secure closes the cluster: it gets a password and certificates, which lie in its folder.
	// A folder that has them keeps them.
	Secure bool
	// Peers is the coordinator's certificate for Seeds; nil: nodes are talked to without TLS.
	Peers *Peers

	// Restore is what a new cluster begins with; nil: with nothing.
	Restore *Restore
	// Backups replaces what the folder knows about backups; nil: that is kept.
	Backups *Backups

	// Dir is the cluster's folder, made if missing. Required.
	Dir string
	// Port is the RESP port of the first node; see Addresses for the others.
	Port int
	// Binary is the kvnode to run. Required, without Seeds.
	Binary string
	// NodeFlags are given to every kvnode, after those of the cluster.
	NodeFlags []string
	// NoRestart leaves a node down that ended.
	NoRestart bool
	// RestartDelay is how long a node that ended stays down; 0 means 1 s.
	RestartDelay time.Duration
	// MaxConcurrentMoves is handed to the coordinator; 0 means its default.
	MaxConcurrentMoves int
	// CompactionOperations is after how many operations a partition's state is
	// written as a snapshot; 0 means the nodes' default. It counts as long as the
	// Cluster runs, also for an existing folder.
	CompactionOperations int64
	// Logger gets what happens; nil means none.
	Logger *slog.Logger
}

// stopGrace is how long nodes may take to stop before they are killed: well over
// drainTimeout.
const stopGrace = 15 * time.Second

// drainTimeout is how long a node tries to give its leaderships away when it is
// stopped. A whole cluster stops at once, so mostly there is nobody to take them.
const drainTimeout = time.Second

func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" {
		return o, errors.New("a cluster directory is required")
	}
	if len(o.Seeds) > 0 {
		o.Nodes = len(o.Seeds)
	}
	if o.Nodes == 0 {
		o.Nodes = 3
	}
	if o.ReplicationFactor == 0 {
		o.ReplicationFactor = min(3, o.Nodes)
	}
	if o.Partitions == 0 {
		o.Partitions = coordinator.FirstPartitions(o.Nodes, o.ReplicationFactor, o.Restore != nil)
	}
	if o.VirtualNodes == 0 {
		o.VirtualNodes = 128
	}
	if o.RestartDelay == 0 {
		o.RestartDelay = time.Second
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	switch {
	case o.Nodes < 0 || o.Nodes > MaxNodes:
		return o, fmt.Errorf("%d nodes: a local cluster must have 1 to %d", o.Nodes, MaxNodes)
	case o.CompactionOperations < 0:
		return o, fmt.Errorf("compaction after %d operations: must be at least 1, or 0 for the default", o.CompactionOperations)
	case len(o.Seeds) == 0 && o.Port < 1 || o.Port+portsPerNode*o.Nodes > 1<<16:
		return o, fmt.Errorf("port %d: must be 1 to %d, because each node reserves %d ports", o.Port, 1<<16-portsPerNode*o.Nodes, portsPerNode)
	}
	return o, nil
}

// newWish is what a new folder begins with.
func (o Options) newWish() (*wish, error) {
	w := &wish{
		Format:            wishFormat,
		Partitions:        o.Partitions,
		Databases:         o.Databases,
		VirtualNodes:      o.VirtualNodes,
		ReplicationFactor: o.ReplicationFactor,
		External:          len(o.Seeds) > 0,
	}
	for _, n := range o.firstNodes() {
		if err := w.add(n); err != nil {
			return nil, err
		}
	}
	return w, w.check()
}

// firstNodes are the nodes of a new cluster.
func (o Options) firstNodes() []NewNode {
	if len(o.Seeds) > 0 {
		return o.Seeds
	}
	nodes := make([]NewNode, o.Nodes)
	for i := range nodes {
		nodes[i].Name = fmt.Sprintf("n%d", i+1)
		if len(o.Zones) > 0 {
			nodes[i].Zone = o.Zones[i%len(o.Zones)]
		}
	}
	return nodes
}

// FindBinary returns the kvnode to run: the one that was named, or else the one
// beside the running program, or else the one in PATH, or else the running program,
// which is a node too if it is started under that name.
func FindBinary(named string) (string, error) {
	if named != "" {
		path, err := exec.LookPath(named)
		if err != nil {
			return "", fmt.Errorf("kvnode: %w", err)
		}
		return path, nil
	}
	own, err := os.Executable()
	if err == nil {
		beside := filepath.Join(filepath.Dir(own), "kvnode")
		if _, err := exec.LookPath(beside); err == nil {
			return beside, nil
		}
	}
	if path, err := exec.LookPath("kvnode"); err == nil {
		return path, nil
	}
	return own, err
}

// Shape is what a folder knows about its cluster, whatever Options say.
type Shape struct {
	Nodes, ReplicationFactor, Partitions, VirtualNodes int
	Databases                                          ring.Layout
}

// Shape returns what the cluster is wanted to be.
func (c *Cluster) Shape() Shape {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Shape{c.wish.staying(), c.wish.ReplicationFactor, c.wish.Partitions, c.wish.VirtualNodes, c.wish.Databases}
}
