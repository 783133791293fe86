//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// maxMachines is the maximum number of machines at any one time.
const maxMachines = nodes + 2

// scaleKinds change the desired state of the cluster.
var scaleKinds = []*faultKind{
	{name: "scale up", weight: 3, soakSafe: true, inject: func(c *chaos, _ fault, _ *machine, _ func()) error {
		c.mu.Lock()
		mayGrow := len(c.machines)+c.starting < maxMachines
		if mayGrow {
			c.starting++
		}
		c.mu.Unlock()
		if !mayGrow {
			return errNotApplicable
		}
		defer func() {
			c.mu.Lock()
			c.starting--
			c.mu.Unlock()
		}()
		return c.scaleUp()
	}},
	{name: "scale down", weight: 3, soakSafe: true, inject: func(c *chaos, f fault, _ *machine, _ func()) error {
		m := c.pick(f, func(m *machine) bool {
			// Keep the initial nodes, which a soak test measures, and the one whose disk can fill up.
			return !m.leaving.Load() && m.kind != volumeTmpfs && !(c.soak != nil && m.number <= nodes)
		})
		if m == nil {
			return errNotApplicable
		}
		err := c.callCoordinator(func(ctx context.Context, control *localcluster.Client) error { return control.RemoveNode(ctx, m.name) })
		if err != nil {
			c.logf("%s stays: %v", m.name, err) // too few nodes, or the coordinator is down
			return errNotApplicable
		}
		m.leaving.Store(true)
		return nil
	}},
	{name: "another replication factor", weight: 2, soakSafe: true, inject: func(c *chaos, f fault, _ *machine, _ func()) error {
		// Choose a different factor from 3 to 5. With 2, any node failure would lose the quorum.
		factor := 0
		err := c.callCoordinator(func(ctx context.Context, control *localcluster.Client) error {
			status, err := control.Status(ctx)
			if err != nil {
				return err
			}
			factor = replicas + (status.ReplicationFactor-replicas+1+f.n%2)%3
			return control.SetReplicationFactor(ctx, factor)
		})
		if err != nil {
			c.logf("the replication factor is unchanged: %v", err)
			return errNotApplicable
		}
		c.logf("setting the replication factor to %d", factor)
		return nil
	}},
}

// scaleUp starts a new machine and adds it to the cluster.
func (c *chaos) scaleUp() error {
	m, err := c.addMachine()
	if err != nil {
		return err
	}
	// Retry, because a fault may keep the coordinator down for up to a round.
	for limit := time.Now().Add(roundLength); ; time.Sleep(200 * time.Millisecond) {
		err = c.callCoordinator(func(ctx context.Context, control *localcluster.Client) error {
			return control.AddNode(ctx, localcluster.NewNode{Name: m.name, Address: m.addrs.Peer})
		})
		if err == nil || c.isMember(m) { // the reply may have been lost
			return nil
		}
		if time.Now().After(limit) {
			return fmt.Errorf("%s could not be added: %w", m.name, err)
		}
	}
}

// isMember reports whether the coordinator lists m as a node.
func (c *chaos) isMember(m *machine) bool {
	found := false
	_ = c.callCoordinator(func(ctx context.Context, control *localcluster.Client) error { // an error counts as "no"
		status, err := control.Status(ctx)
		found = err == nil && status.Node(m.name) != nil
		return err
	})
	return found
}

// removeDecommissioned removes the machines that the coordinator has finished emptying.
func (c *chaos) removeDecommissioned(status *localcluster.Status) error {
	for _, m := range c.currentMachines() {
		if !m.leaving.Load() || status.Node(m.name) != nil {
			continue
		}
		c.mu.Lock()
		c.machines = without(c.machines, m)
		c.mu.Unlock()
		if err := m.remove(); err != nil {
			return fmt.Errorf("take %s away: %w", m.name, err)
		}
		c.mu.Lock()
		delete(c.numbers, m.number)
		c.mu.Unlock()
		c.logf("%s was removed", m.name)
	}
	return nil
}

func without(machines []*machine, gone *machine) []*machine {
	var rest []*machine
	for _, m := range machines {
		if m != gone {
			rest = append(rest, m)
		}
	}
	return rest
}

// remove stops a machine and deletes its volume.
func (m *machine) remove() error {
	err := m.close(syscall.SIGTERM)
	m.admin.Close()
	m.volumeMu.Lock()
	defer m.volumeMu.Unlock()
	m.removed = true
	switch m.kind {
	case volumeCrashFS:
		err = errors.Join(err, m.disk.unmount())
	case volumeTmpfs:
		err = errors.Join(err, unix.Unmount(m.volume, unix.MNT_DETACH))
	}
	return errors.Join(err, os.RemoveAll(m.volume))
}
