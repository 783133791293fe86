package strategy

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// MaxReads limits the attempts without locks, which concurrent writes could otherwise starve.
const MaxReads = 3

// Facts is all that Choose knows.
type Facts struct {
	// These fields follow from the call; see Describe.
	Writes           bool
	Grows            bool // it may add data
	Blocks           bool
	Cluster          bool // it is from a Redis Cluster client
	Scoped           bool // it has a command.NodeScope, which only a workspace observes
	Atomic           bool // it is a transaction only on request, like MGET and DEL
	VisitsPartitions bool // it addresses partitions rather than keys
	Lists            bool // it is KEYS or DBSIZE
	Swaps            bool // it is a valid SWAPDB, and nothing else
	Discovers        bool // it may use keys that it does not declare
	ChecksAllKeys    bool // see command.CrossPartitionHooks

	// Spans is set once the call is known to need several partitions at one instant. The coordinator sets the remaining fields.
	Spans bool
	// Pipeline marks the calls of a pipeline that have been merged into a transaction. They need no atomicity, only order.
	Pipeline bool
	// Opaque is set if no analysis can tell what the call does; see IsOpaque.
	Opaque bool

	// Analyzed is set if Shape, CanShare and LaneIsBusy are known. They hold for one attempt, because partitions split and merge.
	Analyzed bool
	twophase.Shape
	CanShare   bool // it fits into an epoch
	LaneIsBusy bool // other calls on this node wait in a lane for one of its keys

	// Reads counts the attempts without locks, and Learned has what all attempts have found.
	Reads   int
	Learned Lesson
}

// Lesson is a set of reasons for which an attempt could not finish.
type Lesson uint16

// The lessons.
const (
	Conflict    Lesson = 1 << iota // it would have had to wait for another transaction
	Unshared                       // an epoch cannot run it
	LongReply                      // the partitions of an XREAD have returned more than fits in memory
	UsesAllKeys                    // the workspace has reached a flush or a listing
	Unsupported                    // the workspace has reached a command that it cannot run
	NoWorkspace                    // the workspace has run out of memory
	NoPermit                       // the workspace's commit would have to wait for memory on the replicas
	NoCommit                       // the plan's commit does not fit into the memory of the replicas
	NoMemory                       // a step was refused for lack of memory
	NoDisk                         // a step was refused for lack of disk space
)

// Knows reports whether any of the lessons has been learned.
func (f *Facts) Knows(l Lesson) bool { return f.Learned&l != 0 }

// Shares reports whether an epoch can run the call.
func (f *Facts) Shares() bool { return f.CanShare && !f.Knows(Unshared) }

// IsContended reports whether the call is a read whose keys keep changing.
func (f *Facts) IsContended() bool { return f.Reads >= MaxReads }

// Describe sets the facts about a new call that are known without routing it. It is cheap enough for every GET.
func (f *Facts) Describe(c *command.Call, keys *routing.Router) {
	s := c.Spec
	f.Cluster, f.Atomic = c.Cluster, c.Atomic
	f.Writes, f.Grows, f.Blocks = s.IsWrite(), s.Flags&command.DenyOOM != 0, s.MayBlock(c.Args)
	f.VisitsPartitions, f.Lists = s.Scope == command.Partitions || s.Scope == command.OnePartition, s.IsListing()
	f.Discovers, f.ChecksAllKeys = s.MayAccessUndeclared, s.ChecksAllKeys
	f.Spans = s.NodeCoordinated || c.AvoidsLocks || (f.Lists && f.Atomic && len(keys.AllPartitions()) > 1)
	if f.Scoped = c.NodeScope != nil; f.Scoped && c.NodeScope.NeedsWorkspace {
		f.Spans = true
	}
	if s.NodeCoordinated || s.IsSwap() {
		_, f.Swaps = twophase.ParseSwap(c)
	}
}

// IsOpaque reports whether a plan cannot know enough about a call in advance: which keys its scripts use, whether what they add fits,
// or what a SWAPDB leaves for the other commands.
func IsOpaque(c *command.Call) bool {
	if c.NodeScope != nil || c.AvoidsLocks || c.Spec.MayAccessUndeclared || c.Spec.IsDeferrable(c.Args) {
		return true
	}
	if !c.Spec.NodeCoordinated {
		return false
	}
	_, commands, _ := c.Commands()
	return slices.ContainsFunc(commands, func(c *command.Call) bool {
		return c.Spec.IsSwap() || c.Spec.IsInconclusive(c.Args) || c.Spec.MayMultiply(c.Args)
	})
}
