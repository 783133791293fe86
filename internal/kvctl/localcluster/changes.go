package localcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/tcp"
)

// NewNode is a node to be added.
type NewNode struct {
	Name string `json:"name"`
	Zone string `json:"zone,omitempty"`
	// Port is the node's first port; 0 derives it from the name.
	Port int `json:"port,omitempty"`
	// Address is the peer address (host:port) of an external node.
	Address string `json:"address,omitempty"`
}

// AddNode starts a new node, or cancels the removal of a leaving one. It returns once the process is running; Status
// reports when rebalancing is complete. An external node is only registered.
func (c *Cluster) AddNode(n NewNode) error {
	if err := c.checkReachableFrom(n); err != nil {
		return err
	}
	name := n.Name
	c.mu.Lock()
	defer c.mu.Unlock()
	next := c.desired.clone()
	if s := next.member(name); s != nil && s.Leaving {
		if c.removing[name] {
			return fmt.Errorf("node %s is drained and being removed: add it again after the removal completes", name)
		}
		s.Leaving = false
		return c.commit(next)
	}
	if err := next.add(n); err != nil {
		return err
	}
	if next.External {
		return c.commit(next)
	}
	s := *next.member(name)
	if data := filepath.Join(c.options.Dir, name, "data"); exists(data) {
		return fmt.Errorf("%s already exists: remove it, or choose another name", data)
	}
	if err := checkPorts(s.firstPort(c.options.Port), name); err != nil {
		return fmt.Errorf("%w: choose other ports, for example with addnode %s %s", err, name, freePorts(1))
	}
	before := c.desired
	if err := c.commit(next); err != nil {
		return err
	}
	if err := c.startNode(s); err != nil {
		return errors.Join(err, c.commit(before))
	}
	return nil
}

// checkReachableFrom returns an error if a new node is on another machine, and a member accepts peers only from its own.
func (c *Cluster) checkReachableFrom(n NewNode) error {
	if n.Address == "" || tcp.IsThisMachine(n.Address) {
		return nil
	}
	c.mu.Lock()
	members := c.desired.Members
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	for _, m := range members {
		status, err := c.client(m.peerAddress(c.options.Port)).Status(ctx)
		if err == nil && status.HasLocalPeerPort {
			return fmt.Errorf("node %s could not reach %s, whose peer port listens only on loopback: restart %[2]s with certificates first; "+
				"see ringkv's docs/start/local.md#grow-a-single-server-into-a-cluster", n.Name, m.Name)
		}
	}
	return nil
}

// RemoveNode drains a node and then removes its process and directory. It returns immediately; Status reports when the
// node is gone.
func (c *Cluster) RemoveNode(name string) error {
	return c.change(func(w *desiredState) error { return w.leave(name) })
}

// SetReplicationFactor changes the number of replicas of each partition. It returns immediately; Status reports when
// the change is complete.
func (c *Cluster) SetReplicationFactor(n int) error {
	return c.change(func(w *desiredState) error { return w.setReplicationFactor(n) })
}

// SetGoal changes what the placement optimizes. It returns immediately. FewestPartitions also removes the minimum number of partitions,
// which is the initial number in a cluster from before 0.5.0.
func (c *Cluster) SetGoal(goal coordinator.Goal) error {
	return c.change(func(w *desiredState) error {
		if w.Goal = goal; goal == coordinator.FewestPartitions {
			w.Partitions = 1
		}
		return w.check()
	})
}

// SetDatabases changes the database layout. It returns immediately; Status reports when the change is complete.
func (c *Cluster) SetDatabases(layout ring.Layout) error {
	return c.change(func(w *desiredState) error {
		w.Databases, w.ChangeDatabases = layout, true
		return w.check()
	})
}

// SetKeyGroups replaces the key group rules. It returns immediately; Status reports when the change is complete.
func (c *Cluster) SetKeyGroups(rules []string) error {
	return c.change(func(w *desiredState) error {
		w.KeyGroups, w.ChangeKeyGroups = rules, true
		return w.check()
	})
}

// SetHoldFormat keeps the log format from being raised after an upgrade, or allows it again.
func (c *Cluster) SetHoldFormat(hold bool) error {
	return c.change(func(w *desiredState) error {
		w.HoldFormat = hold
		return nil
	})
}

// ConfirmRecovery sets coordinator.Spec.ConfirmedRecovery.
func (c *Cluster) ConfirmRecovery(id string) error {
	return c.change(func(w *desiredState) error {
		w.ConfirmedRecovery = id
		return nil
	})
}

// SetPartitions splits partitions until there are at least n, which must be a power of two. It returns immediately.
func (c *Cluster) SetPartitions(n int) error {
	return c.change(func(w *desiredState) error {
		w.Partitions = n
		return w.check()
	})
}

func (c *Cluster) change(fn func(*desiredState) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := c.desired.clone()
	if err := fn(next); err != nil {
		return err
	}
	return c.commit(next)
}

// Rebalance triggers a coordinator pass now instead of waiting for the next automatic one.
func (c *Cluster) Rebalance() { c.wake() }

// Kill sends SIGKILL to a node's process.
func (c *Cluster) Kill(name string) error {
	c.mu.Lock()
	p := c.processes[name]
	c.mu.Unlock()
	if p == nil {
		return fmt.Errorf("node %s not found", name)
	}
	return p.Kill()
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}
