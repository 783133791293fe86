package localcluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// desiredState is the cluster configuration that the user requested. It is stored in cluster.json, whose format the
// field tags define.
type desiredState struct {
	Format     int              `json:"format"`
	Partitions int              `json:"partitions"` // the minimum
	Goal       coordinator.Goal `json:"goal,omitempty"`
	Databases  ring.Layout      `json:"databases,omitempty"`
	// ChangeDatabases is set once the user has asked for a layout. Until then, an adopted cluster keeps its own.
	ChangeDatabases bool `json:"changeDatabases,omitempty"`
	// KeyGroups and ChangeKeyGroups are the same for the key group rules.
	KeyGroups         []string `json:"keyGroups,omitempty"`
	ChangeKeyGroups   bool     `json:"changeKeyGroups,omitempty"`
	VirtualNodes      int      `json:"virtualNodes"`
	ReplicationFactor int      `json:"replicationFactor"`
	Members           []member `json:"seats"` // in the order in which they were added
	// External means that the Cluster does not start the nodes. Every member then has a peer address.
	External bool `json:"external,omitempty"`
	// HoldFormat keeps the log format from being raised after an upgrade.
	HoldFormat bool `json:"holdFormat,omitempty"`
	// ConfirmedRecovery is as in coordinator.Spec.
	ConfirmedRecovery string `json:"confirmedRecovery,omitempty"`
	// Backups is nil if backups were never configured.
	Backups *Backups `json:"backups,omitempty"`
	// Restore is the backup that the cluster was bootstrapped from, or nil.
	Restore *Restore `json:"restore,omitempty"`
	// Follow and MaxLossSeconds are as in cluster.Settings.
	Follow         *Follow `json:"follow,omitempty"`
	MaxLossSeconds int     `json:"maxLossSeconds,omitempty"`
}

// member is the configuration of one node, which determines its directory and ports.
type member struct {
	Name string `json:"name"`
	Slot int    `json:"slot"` // selects its ports; unique
	// Port is an explicitly requested first port; 0 means the slot's default.
	Port int    `json:"port,omitempty"`
	Peer string `json:"peer,omitempty"` // peer address of an external node
	Zone string `json:"zone,omitempty"`
	// Leaving means that the node is to be drained and then removed.
	Leaving bool `json:"leaving,omitempty"`
}

// stateFormat is the version of cluster.json that this code reads and writes.
const stateFormat = 1

const stateFile = "cluster.json"

func (d *desiredState) clone() *desiredState {
	c := *d
	c.Members = slices.Clone(d.Members)
	return &c
}

func (d *desiredState) member(name string) *member {
	for i := range d.Members {
		if d.Members[i].Name == name {
			return &d.Members[i]
		}
	}
	return nil
}

// activeMembers returns the number of members that are not leaving.
func (d *desiredState) activeMembers() int {
	n := 0
	for _, s := range d.Members {
		if !s.Leaving {
			n++
		}
	}
	return n
}

// firstPort returns the member's first port, given the cluster's base port.
func (m *member) firstPort(base int) int {
	if m.Port != 0 {
		return m.Port
	}
	return firstPort(base, m.Slot)
}

// checkPorts returns an error if a port of a node that the cluster starts is in use.
func (d *desiredState) checkPorts(base int) error {
	for _, s := range d.Members {
		if d.External {
			break
		}
		if err := checkPorts(s.firstPort(base), s.Name); err != nil {
			return fmt.Errorf("%w: choose other ports, for example with --port %s", err, freePorts(len(d.Members)))
		}
	}
	return nil
}

// peerAddress returns the address of the member's peer port.
func (m *member) peerAddress(base int) string {
	if m.Peer != "" {
		return m.Peer
	}
	return addressesFrom(m.firstPort(base)).Peer
}

// add adds a member. A name like n4 gets the fourth slot if it is free; otherwise the member gets the first free slot.
func (d *desiredState) add(n NewNode) error {
	name := n.Name
	if err := checkName(name); err != nil {
		return err
	}
	if d.member(name) != nil {
		return fmt.Errorf("node %s already exists", name)
	}
	if err := d.checkAddress(n); err != nil {
		return err
	}
	taken := make(map[int]bool)
	for _, s := range d.Members {
		taken[s.Slot] = true
	}
	slot, named := slotOf(name)
	if !named || taken[slot] {
		for slot = 0; taken[slot]; slot++ {
		}
	}
	if slot >= MaxNodes {
		return fmt.Errorf("a local cluster can have at most %d nodes", MaxNodes)
	}
	d.Members = append(d.Members, member{Name: name, Slot: slot, Port: n.Port, Peer: n.Address, Zone: n.Zone})
	return nil
}

// checkAddress validates a new node's address or port for this kind of cluster.
func (d *desiredState) checkAddress(n NewNode) error {
	switch {
	case d.External && n.Address == "":
		return fmt.Errorf("this coordinator does not start nodes: start node %s yourself and specify its peer address (host:port)", n.Name)
	case !d.External && n.Address != "":
		return fmt.Errorf("node %s is started by this cluster, so its address cannot be specified (%s)", n.Name, n.Address)
	case n.Address != "":
		if _, port, err := net.SplitHostPort(n.Address); err != nil || port == "" {
			return fmt.Errorf("address %q of node %s: must be host:port", n.Address, n.Name)
		}
	case n.Port < 0 || n.Port > 1<<16-portsUsed:
		return fmt.Errorf("port %d of node %s: must be the first of %d consecutive ports below 65536", n.Port, n.Name, portsUsed)
	}
	return nil
}

// leave marks a node as leaving.
func (d *desiredState) leave(name string) error {
	s := d.member(name)
	switch {
	case s == nil:
		return fmt.Errorf("node %s not found", name)
	case s.Leaving:
		return nil
	case d.activeMembers()-1 < d.ReplicationFactor:
		return fmt.Errorf("removing node %s would leave %d nodes, fewer than the replication factor %d: add a node or lower the replication "+
			"factor first",
			name, d.activeMembers()-1, d.ReplicationFactor)
	}
	s.Leaving = true
	return nil
}

func (d *desiredState) setReplicationFactor(n int) error {
	if n < 1 {
		return fmt.Errorf("replication factor %d: must be at least 1", n)
	}
	if n > d.activeMembers() {
		return fmt.Errorf("replication factor %d exceeds the number of nodes (%d): add nodes first", n, d.activeMembers())
	}
	d.ReplicationFactor = n
	return nil
}

// remove deletes a member.
func (d *desiredState) remove(name string) {
	d.Members = slices.DeleteFunc(d.Members, func(s member) bool { return s.Name == name })
}

// check validates a state built from flags or read from a file.
func (d *desiredState) check() error {
	if _, err := ring.Grouped(d.KeyGroups...); err != nil {
		return err
	}
	switch {
	case d.Format != stateFormat:
		return fmt.Errorf("unsupported format %d: this kvctl supports format %d", d.Format, stateFormat)
	case d.Partitions < 1 || d.Partitions > 1<<14 || d.Partitions&(d.Partitions-1) != 0:
		return fmt.Errorf("%d partitions: must be a power of two, up to 16384", d.Partitions)
	case !d.Goal.IsKnown():
		return fmt.Errorf("goal %q: not supported by this kvctl", d.Goal)
	case !d.Databases.IsKnown():
		return fmt.Errorf("databases %q: not supported by this kvctl", d.Databases)
	case d.VirtualNodes < 1 || d.VirtualNodes > 1<<16:
		return fmt.Errorf("%d virtual nodes: must be 1 to 65536", d.VirtualNodes)
	case len(d.Members) == 0:
		return errors.New("at least one node is required")
	case d.ReplicationFactor < 1:
		return fmt.Errorf("replication factor %d: must be at least 1", d.ReplicationFactor)
	case d.ReplicationFactor > d.activeMembers():
		return fmt.Errorf("replication factor %d exceeds the number of nodes (%d)", d.ReplicationFactor, d.activeMembers())
	}
	names, slots := make(map[string]bool), make(map[int]bool)
	for _, s := range d.Members {
		if err := checkName(s.Name); err != nil {
			return err
		}
		if names[s.Name] || slots[s.Slot] || s.Slot < 0 || s.Slot >= MaxNodes {
			return fmt.Errorf("node %s has an invalid name or slot (%d)", s.Name, s.Slot)
		}
		names[s.Name], slots[s.Slot] = true, true
	}
	return nil
}

// loadState reads the desired state from dir. It returns nil, nil if there is none yet.
func loadState(dir string) (*desiredState, error) {
	name := filepath.Join(dir, stateFile)
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var w desiredState
	if err := json.Unmarshal(b, &w); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if err := w.check(); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return &w, nil
}

func (d *desiredState) save(dir string) error {
	b, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, stateFile), append(b, '\n'), 0o644)
}

// replaceFile replaces a file atomically: after a crash it has either its old or its new content.
func replaceFile(name string, content []byte, mode fs.FileMode) error {
	temporary := name + ".new"
	f, err := os.OpenFile(temporary, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err == nil {
		err = f.Sync()
	}
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", temporary, err)
	}
	if err := os.Rename(temporary, name); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(filepath.Dir(name))
}
