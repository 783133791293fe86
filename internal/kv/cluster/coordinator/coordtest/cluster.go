// Package coordtest simulates cluster nodes for coordinator and operator tests. Each node implements cluster.Admin with
// the semantics of real Raft groups: indexed configurations, changes that need a quorum, joint configurations that are
// left automatically, learners that catch up over time, elections, stopped nodes, lost volumes and damaged replicas.
// Data is not simulated; a group has only a log length and a size in bytes.
//
// Time advances in steps. Step runs one round of replication, elections and configuration changes, and Run calls it in
// the background. Nothing else changes spontaneously, so seeded tests are deterministic.
//
// The simulation checks every operation against the safety invariants; see Violations.
package coordtest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Cluster is a set of simulated nodes, identified by member slot name. It is safe for concurrent use.
type Cluster struct {
	mu     sync.Mutex
	now    time.Time
	nodes  map[string]*node
	groups map[groupKey]*group
	// ids is the counter from which deterministic, random-looking node IDs are derived.
	ids uint64

	// EntriesPerStep is how many log entries a replica catches up in a Step;
	// set it before use. Default 1000.
	EntriesPerStep uint64
	// Format is the highest log format that new nodes can read. SetVersion overrides it for one node.
	Format int
	// DeclinesMerges makes children decline to merge.
	DeclinesMerges bool
	// IsCache makes all data evictable, so that a full node evicts in each Step.
	IsCache bool
	// Faults, if not nil, injects faults into calls. Set it before use.
	Faults Faults

	// RestoreSteps is how many Steps a node takes to load a backup; set it before use.
	RestoreSteps int

	replacedSlots []string // see ExpectReplacement
	created       int      // number of replicas created by CreateReplica
	violations    []string
	late          []func() // calls that arrive in a later Step

	layoutRefusal string // see RefuseLayout
}

// groupKey identifies a group. It includes the cluster ID because an abandoned bootstrap may leave groups behind.
type groupKey struct {
	clusterID string
	partition uint32
}

type node struct {
	c          *Cluster
	id         cluster.NodeID
	name, zone string
	up         bool
	started    time.Time
	draining   bool
	m          *cluster.Map
	replicas   map[uint32]*replica
	tombstones map[uint32]uint64 // by partition: the smallest replica ID still allowed
	diskTotal  uint64
	diskFree   uint64
	memory     uint64
	format     int    // highest format that the node can read
	users      uint64 // revision of the applied user list
	restore    restore
	load       Load
	disk       cluster.DiskStatus
	multiSlot  *cluster.MultiSlotTraffic

	unreachable  []cluster.UnreachablePeer
	addressHints []cluster.AddressHint

	layout        ring.LayoutChange
	layoutAttempt cluster.LayoutAttempt
}

// New returns a cluster without nodes.
func New() *Cluster {
	return &Cluster{
		now:   time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC),
		nodes: map[string]*node{}, groups: map[groupKey]*group{}, EntriesPerStep: 1000, Format: formats.Latest,
	}
}

// Now returns the simulated time, which each Step advances by StepTime.
func (c *Cluster) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// StepTime is how much simulated time a Step takes.
const StepTime = 100 * time.Millisecond

// AddNode starts an empty node in a member slot. If the slot already has a node, AddNode only restarts it if it is
// stopped.
func (c *Cluster) AddNode(slot, zone string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodes[slot]; n != nil {
		n.start()
		return
	}
	c.nodes[slot] = c.newNode(slot, zone)
}

func (c *Cluster) newNode(slot, zone string) *node {
	c.ids++
	return &node{
		c: c, id: cluster.NodeID(fmt.Sprintf("%08x%032x", mix(c.ids)>>32, c.ids)), name: slot, zone: zone,
		up: true, started: c.now, replicas: map[uint32]*replica{}, tombstones: map[uint32]uint64{},
		diskTotal: 100 << 30, diskFree: 90 << 30, memory: 10 << 30, format: c.Format,
	}
}

// mix scrambles x (splitmix64), so that successive node IDs look unrelated.
func mix(x uint64) uint64 {
	x *= 0x9e3779b97f4a7c15
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// RemoveNode deletes a node and its volume, as the operator deletes a pod and its claim. It records a violation if a
// group still depends on the node.
func (c *Cluster) RemoveNode(slot string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodes[slot]; n != nil {
		if !slices.Contains(c.replacedSlots, slot) {
			c.checkNodeRemoval(n)
		}
		n.dropVolume()
		delete(c.nodes, slot)
	}
}

// Stop stops the node but keeps its volume.
func (c *Cluster) Stop(slot string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[slot].up = false
}

// Start restarts a stopped node.
func (c *Cluster) Start(slot string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[slot].start()
}

// Undrain makes a drained node eligible for leadership again, as a restart does.
func (c *Cluster) Undrain(slot string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[slot].draining = false
}

func (n *node) start() {
	if !n.up {
		n.up, n.started, n.draining, n.restore.m = true, n.c.now, false, nil
	}
}

// ExpectReplacement declares that the volumes of slots will be deleted deliberately, so removing their replicas from their
// groups is not a violation.
func (c *Cluster) ExpectReplacement(slots ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replacedSlots = slots
}

// LoseVolume replaces the node in a slot with an empty node that has a new ID.
func (c *Cluster) LoseVolume(slot string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.nodes[slot]
	old.dropVolume()
	c.nodes[slot] = c.newNode(slot, old.zone)
}

func (n *node) dropVolume() {
	n.up = false
	for _, r := range n.replicas {
		r.gone = true
	}
}

// MarkUnsupportedFormat marks a replica as waiting for its node to be upgraded.
func (c *Cluster) MarkUnsupportedFormat(slot string, partition uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.nodes[slot].replicas[partition]; r != nil {
		r.outdated = "apply entry 7: this build cannot execute it"
	}
}

// SetVersion sets the highest format that a node can read and the revision of its user list.
func (c *Cluster) SetVersion(slot string, format int, users uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[slot].format, c.nodes[slot].users = format, users
}

// Damage quarantines the node's replica of a partition, as if its log were corrupt. It does nothing if the node has no
// such replica.
func (c *Cluster) Damage(slot string, partition uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.nodes[slot].replicas[partition]; r != nil {
		r.state = cluster.ReplicaQuarantined
	}
}

// DamageIdentity is like Damage, but the replica's ID is lost as well.
func (c *Cluster) DamageIdentity(slot string, partition uint32) {
	c.Damage(slot, partition)
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.nodes[slot].replicas[partition]; r != nil {
		r.id = 0
	}
}

// SetCapacity sets the disk and memory sizes that a node reports, in bytes.
func (c *Cluster) SetCapacity(slot string, diskTotal, diskFree, memoryLimit uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[slot]
	n.diskTotal, n.diskFree, n.memory = diskTotal, diskFree, memoryLimit
}

// Write appends entries to every group with a leader, and sets the size of
// their data.
func (c *Cluster) Write(entries, bytes uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, g := range c.sortedGroups() {
		g.write(entries)
		g.bytes = bytes
	}
}

// SetBytes sets the size of one partition's data.
func (c *Cluster) SetBytes(partition uint32, bytes uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, g := range c.groups {
		if key.partition == partition {
			g.bytes = bytes
		}
	}
}

// Load is what a node reports about its load; see cluster.NodeStatus.
type Load struct {
	Keys                           []uint32
	Shards, ShardPercent, IdleCPUs int
}

// SetDisk sets the condition of the disk that a node reports. Its replicas keep working.
func (c *Cluster) SetDisk(slot string, disk cluster.DiskStatus) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[slot].disk = disk
}

// SetLoad sets the load that a node reports.
func (c *Cluster) SetLoad(slot string, load Load) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[slot].load = load
}

// SetMultiSlotTraffic sets the commands with keys in several slots that a node reports.
func (c *Cluster) SetMultiSlotTraffic(slot string, t *cluster.MultiSlotTraffic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[slot].multiSlot = t
}

// Created returns the number of replicas created by CreateReplica so far.
func (c *Cluster) Created() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.created
}

// NodeID returns the ID of the node in a slot, or "" if there is none.
func (c *Cluster) NodeID(slot string) cluster.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodes[slot]; n != nil {
		return n.id
	}
	return ""
}

// Step advances time, delivers delayed calls, and runs one round of every group.
func (c *Cluster) Step() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step()
}

func (c *Cluster) step() {
	c.now = c.now.Add(StepTime)
	late := c.late
	c.late = nil
	for _, call := range late {
		call()
	}
	for _, slot := range slices.Sorted(maps.Keys(c.nodes)) {
		c.nodes[slot].stepRestore()
		c.nodes[slot].evict()
	}
	for _, g := range c.sortedGroups() {
		g.step()
		g.stepMerge()
	}
}

// Run calls Step every interval until ctx is done, and keeps the simulated time equal to real time.
func (c *Cluster) Run(ctx context.Context, interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			c.mu.Lock()
			c.step()
			c.now = time.Now()
			c.mu.Unlock()
		}
	}
}

// Dial returns an admin client for the node in a slot. It can be used as coordinator.Config.Dial.
func (c *Cluster) Dial(slot coordinator.MemberSlot) cluster.Admin {
	return &admin{c: c, slot: slot.Name}
}
