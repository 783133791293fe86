package resp

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
)

// The messages of one connection arrive in order. PUBLISH, and a script that publishes, are answered when their messages are
// delivered. Within a pipeline, they therefore share a group only if the same node sends their messages: a run of PUBLISH
// commands, or of scripts in one partition.

// couldReorderMessages reports whether adding a command to the current group could reorder published messages.
func (c *conn) couldReorderMessages(spec *command.Spec, args [][]byte) bool {
	g := &c.group
	switch {
	case !g.published && len(g.remote) == 0:
		return false
	case spec == execSpec:
		return !c.isOrdinaryExec(spec)
	case !c.mayPublish(spec, args):
		return false
	case g.published:
		return true
	}
	for _, earlier := range slices.Backward(g.remote) {
		if c.mayPublish(earlier.Spec, earlier.Args) {
			return !c.server.inOnePartition(earlier, spec, args)
		}
	}
	return false
}

// mayPublish reports whether a command is a script that may publish. Cluster clients split a pipeline across nodes
// anyway, so their function calls are not assumed to publish.
func (c *conn) mayPublish(spec *command.Spec, args [][]byte) bool {
	return scripts.MayPublish(spec, args, !c.port.cluster)
}

// inOnePartition reports whether all keys of two commands are in the same partition.
func (s *Server) inOnePartition(first *command.Call, spec *command.Spec, args [][]byte) bool {
	slotMap := s.slotMap()
	if slotMap == nil || slotMap.Partitions() == 1 {
		return true
	}
	keys, slots := 0, ring.Range{} // of the first key's partition
	differs := func(key []byte) bool {
		slot := ring.Slot(key)
		if keys++; keys == 1 {
			slots = slotMap.Ranges[slices.IndexFunc(slotMap.Ranges, func(r ring.Range) bool { return r.Has(slot) })]
		}
		return !slots.Has(slot)
	}
	if first.Spec.AnyKey(first.Args, differs) || keys == 0 {
		return false
	}
	ofFirst := keys
	return !spec.AnyKey(args, differs) && keys > ofFirst
}

// slotMap returns nil if the backend has none.
func (s *Server) slotMap() *ring.SlotMap {
	if source, ok := s.options.Backend.(tracking.Source); ok {
		return source.SlotMap()
	}
	return nil
}

func (s *Server) hasOnePartition() bool {
	slotMap := s.slotMap()
	return slotMap != nil && slotMap.Ranges[0] == ring.AllSlots
}

// ownMessageGrace is how long a subscriber's messages wait for the reply to its own script.
const ownMessageGrace = time.Second

// awaitsOwnMessages reports whether a subscriber is running a script that may publish. As in Redis, it gets the reply first.
// Invalidations are never held back for that.
func (c *conn) awaitsOwnMessages() bool {
	return c.group.publishesToSelf && c.tracking == nil && time.Since(c.groupStart) < ownMessageGrace
}

// awaitsOwnWrite reports whether a tracking client's messages wait for the reply to its write, which may have caused them. A
// partition can report a change before a transaction is complete in the others. Redis sends the reply first.
func (c *conn) awaitsOwnWrite() bool {
	g, p, t := &c.group, &c.pushes, c.tracking
	mayWrite := g.writes || g.lastStep().spec == execSpec
	if t == nil || t.noLoop || t.redirect != 0 || !mayWrite || g.collected > 0 {
		return false
	}
	if p.heldSince.IsZero() {
		p.heldSince = time.Now()
		time.AfterFunc(tracking.MaxHold, func() { c.driver.interrupt(c) })
	}
	return time.Since(p.heldSince) < tracking.MaxHold
}
