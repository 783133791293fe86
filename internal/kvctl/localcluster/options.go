package localcluster

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Options configures a Cluster. The first group of fields applies only to a new cluster; an existing one uses its
// stored values.
type Options struct {
	Nodes             int         // n1, n2, ...; 0 means 3
	ReplicationFactor int         // 0 means 3, or Nodes if that is less
	Partitions        int         // the minimum, a power of two; 0 means 1
	Databases         ring.Layout // which databases are single-partition
	KeyGroups         []string    // see ring.Grouped
	VirtualNodes      int         // 0 means 128
	Zones             []string    // assigned to nodes round-robin; may be empty
	// Seeds are external nodes, which the Cluster coordinates but neither starts nor stops. If any are given, Binary,
	// Nodes, Zones and Port are ignored. Otherwise the Cluster runs its own nodes.
	Seeds []NewNode

	// Secure generates a password and certificates and stores them in the cluster directory. Once secured, a cluster
	// stays secured.
	Secure bool
	// AdmitsAnyone is set if the Seeds run without protected mode, and must not be given a password.
	AdmitsAnyone bool
	// Peers is the coordinator's certificate for connecting to Seeds. If nil, connections do not use TLS.
	Peers *Peers

	// Restore is the backup from which a new cluster is bootstrapped. If nil, it starts empty.
	Restore *Restore
	// Backups, if not nil, replaces the stored backup settings.
	Backups *Backups
	// Follow and MaxLoss, if not nil, replace the stored settings.
	Follow  *Follow
	MaxLoss *time.Duration
	// HoldFormat keeps the log format from being raised. It is stored, and applies until SetHoldFormat clears it.
	HoldFormat bool

	// Dir is the cluster directory, which is created if missing. Required.
	Dir string
	// Port is the RESP port of the first node; see Addresses for the others.
	Port int
	// Binary is the path of kvnode. Required unless Seeds is set.
	Binary string
	// NodeFlags are appended to the command line of every kvnode, and NodeEnvironment to its environment.
	NodeFlags, NodeEnvironment []string
	// NoRestart disables restarting nodes that exit.
	NoRestart bool
	// RestartDelay is the delay before an exited node is restarted; 0 means 1 s.
	RestartDelay time.Duration
	// CompactionOperations is the number of operations between snapshots of a partition; 0 means the nodes' default. It
	// applies while the Cluster runs, even to an existing cluster.
	CompactionOperations int64
	// Logger receives events; nil discards them.
	Logger *slog.Logger
}

// stopGrace is how long nodes may take to stop before they are killed: well over
// drainTimeout.
const stopGrace = 15 * time.Second

// drainTimeout is how long a stopping node tries to transfer its leaderships. It is short because all nodes usually
// stop together, leaving none to take over.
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
		o.Partitions = 1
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

// newState returns the initial desired state of a new cluster.
func (o Options) newState() (*desiredState, error) {
	w := &desiredState{
		Format:            stateFormat,
		Partitions:        o.Partitions,
		Databases:         o.Databases,
		KeyGroups:         o.KeyGroups,
		ChangeKeyGroups:   len(o.KeyGroups) > 0,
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

// firstNodes returns the initial nodes of a new cluster.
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

// FindBinary returns the kvnode binary to run. In order of preference it is the named one, the one next to the running
// executable, the one in PATH, or the running executable itself, which acts as a node when invoked as kvnode.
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
		sibling := filepath.Join(filepath.Dir(own), "kvnode")
		if _, err := exec.LookPath(sibling); err == nil {
			return sibling, nil
		}
	}
	if path, err := exec.LookPath("kvnode"); err == nil {
		return path, nil
	}
	return own, err
}

// Shape is a cluster's stored configuration, which takes precedence over Options.
type Shape struct {
	Nodes, ReplicationFactor, Partitions, VirtualNodes int
	Databases                                          ring.Layout
	KeyGroups                                          []string
}

// Shape returns the cluster's desired configuration.
func (c *Cluster) Shape() Shape {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.desired
	return Shape{d.activeMembers(), d.ReplicationFactor, d.Partitions, d.VirtualNodes, d.Databases, d.KeyGroups}
}
