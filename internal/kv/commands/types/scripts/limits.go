package scripts

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// Limits restricts scripts on nodes with little memory. The client's node chooses the limits and encodes them in the
// command, so that every replica stops the same scripts. The zero value keeps the defaults.
//
// From batch format 5 on, they prefix the oom-error argument as a zero byte followed by both numbers as little-endian
// uint16.
type Limits struct {
	growth, memory uint16 // in MiB; see LimitsFor
}

const (
	limitsBytes = 5
	// freeGrowth is the number of bytes a script may always add, like an ordinary write admitted below the memory
	// limit.
	freeGrowth = 4 << 20
	// minScriptMemory is the lower bound of a script's memory limit.
	minScriptMemory = 8 << 20
)

// LimitsFor returns the limits for a script, given the number of bytes by which the data may grow and the capacity of
// the node's memory budget. A script gets half of each, because others may be running and because its log entry and the
// values it overwrites also take memory.
func LimitsFor(headroom, budget int64) Limits {
	growth, memory := MaxGrowth(headroom), min(max(budget/2, minScriptMemory), lua.DefaultBytes)
	if growth == maxGrowth && memory == lua.DefaultBytes {
		return Limits{}
	}
	return Limits{growth: uint16(growth >> 20), memory: uint16(memory >> 20)}
}

// lastLimits caches the last encoding to avoid an allocation per script. Limits rarely change.
var lastLimits atomic.Pointer[[limitsBytes]byte]

// encode returns an oom-error argument that holds only the limits. The caller must not modify it.
func (l Limits) encode(d lua.Dialect) []byte {
	if l == (Limits{}) || d == lua.Legacy {
		return nil
	}
	var b [limitsBytes]byte
	binary.LittleEndian.PutUint16(b[1:], l.growth)
	binary.LittleEndian.PutUint16(b[3:], l.memory)
	last := lastLimits.Load()
	if last == nil || *last != b {
		last = new(b)
		lastLimits.Store(last)
	}
	return last[:]
}

// decodeLimits splits the oom-error argument into the limits and the error reply.
func decodeLimits(arg []byte) (l Limits, refusal []byte) {
	if len(arg) < limitsBytes || arg[0] != 0 {
		return l, arg
	}
	return Limits{growth: binary.LittleEndian.Uint16(arg[1:]), memory: binary.LittleEndian.Uint16(arg[3:])}, arg[limitsBytes:]
}

// memoryBytes returns how much memory the script may hold.
func (l Limits) memoryBytes() int64 {
	if l.memory == 0 {
		return lua.DefaultBytes
	}
	return min(int64(l.memory)<<20, lua.DefaultBytes)
}

// MaxGrowth returns how many bytes one script may add if the data may grow by room bytes. It gets half of that, because the
// values that it overwrites also take memory.
func MaxGrowth(headroom int64) int64 { return min(freeGrowth+max(headroom, 0)/2, maxGrowth) }

// growthOf estimates what a command adds.
func (x *execution) growthOf(spec *command.Spec, args [][]byte) int64 {
	if _, limited := x.c.GrowthLeft(); limited {
		return spec.LogicalGrowth(x.c, args) + int64(batch.CommandSize(args))
	}
	growth := spec.GrowthIn(x.c, args)
	if growth > 0 && len(spec.KeySpecs) == 1 {
		growth = max(0, growth-int64(x.c.OmittedBytes(args[1])))
	}
	return growth + int64(batch.CommandSize(args))
}

// actualGrowth corrects the estimate for a command that has stored a result, and has begun at a revision. An intersection or a search is
// estimated by its sources, so a loop would otherwise reach the limit without adding much.
func (x *execution) actualGrowth(spec *command.Spec, args [][]byte, estimate int64, revision uint64) int64 {
	if x.c.Store.Revision() == revision {
		return 0
	}
	_, size, ok := x.c.StoredResult(spec, args)
	if !ok {
		return estimate
	}
	return min(estimate, size+int64(batch.CommandSize(args)))
}

// allowedGrowth returns the number of bytes the script may add before it is stopped. The leader's command.GrowthLimit takes
// precedence. Without one, the scripts of a log entry share the limit that the client's node chose.
func (x *execution) allowedGrowth() int64 {
	if left, limited := x.c.GrowthLeft(); limited {
		return left
	}
	if x.limits.growth == 0 {
		return maxGrowth
	}
	allowed := int64(x.limits.growth) << 20
	if x.c.Workspace != nil && !x.c.Allows(formats.Workspaces) {
		allowed = min(allowed, x.limits.memoryBytes()) // gathered data is copied several times on its way to the partitions
	}
	return max(allowed-x.c.Grown(), freeGrowth)
}

// oomReply returns the error reply for a script that exceeds allowedGrowth.
func (x *execution) oomReply() string {
	if _, limited := x.c.GrowthLeft(); limited {
		return x.c.ExceedGrowth()
	}
	return GrowthRefusal(command.ErrOOM, x.allowedGrowth())
}

// GrowthRefusal returns the error reply for a script that adds more than limit bytes. cause is its first sentence.
func GrowthRefusal(cause string, limit int64) string {
	return fmt.Sprintf("%s The script added more than the %d MiB available, and its writes were rolled back.", cause, limit>>20)
}

// execute executes a command. In the Standard dialect a read fails if its reply cannot fit into the script's memory.
func (x *execution) execute(spec *command.Spec, args [][]byte, r *command.Reply) {
	if _, limited := x.c.GrowthLeft(); limited && spec.IsWrite() {
		x.replaced.execute(x.c, spec, args, r)
	} else if x.dialect == lua.Legacy || spec.IsWrite() {
		x.c.Execute(spec, args, r)
	} else if limit := x.limits.memoryBytes(); !x.c.ExecuteCapped(spec, args, r, int(limit)) {
		r.Error(fmt.Sprintf("ERR the reply would exceed the script memory limit of %d MiB: read less data per command", limit>>20))
	}
}

// publish queues a message until the script has ended. In the Standard dialect, a script's messages must fit into half of its memory.
func (x *execution) publish(m command.Message, r *command.Reply) {
	const overhead = 64 // per-message bytes in addition to channel and payload
	size, limit := int64(len(m.Channel)+len(m.Text)+overhead), x.limits.memoryBytes()/2
	if x.dialect != lua.Legacy && x.published > 0 && x.published+size > limit {
		r.Error(fmt.Sprintf("ERR a script can publish at most %d MiB: split the messages across several scripts", limit>>20))
		return
	}
	if !x.chargeMessage(size) {
		r.Error(x.oomReply())
		return
	}
	x.published += size
	switch {
	case !x.c.Allows(formats.ScriptReplies) || x.machine.DiscardsReply():
		r.Int(0)
	case x.c.CountReceivers != nil:
		r.Int(x.c.CountReceivers(m))
	default:
		x.needsRetry, x.needsServer = true, true
		r.Error(command.ErrNeedsServer)
		return
	}
	x.c.Publish(m)
}

// freeMessageBytes is what a script may publish like any small command.
const freeMessageBytes = 1 << 10

// chargeMessage counts a message as growth, and reports whether it fits. Replicas hold the messages of all scripts of a log entry until
// its end, and only the entry's growth limit bounds that sum.
func (x *execution) chargeMessage(size int64) bool {
	_, isLimited := x.c.GrowthLeft()
	charged := min(size, x.published+size-freeMessageBytes)
	if !isLimited || charged <= 0 || !x.c.Allows(formats.BoundedWork) {
		return true
	}
	x.grown += charged
	x.outOfMemory = x.outOfMemory || x.grown-x.replaced.bytes > x.allowedGrowth()
	return !x.outOfMemory
}

// chargeUndo counts what a write copies for a rollback, and reports whether that fits. As much as the script's memory limit is free, so
// that scripts can remove data from a full node. The rest must fit beside the script's growth.
func (x *execution) chargeUndo(spec *command.Spec, args [][]byte) bool {
	_, isLimited := x.c.GrowthLeft()
	if !isLimited || !x.c.Allows(formats.BoundedWork) {
		return true
	}
	excess := x.c.CountUndo(spec, args) - x.limits.memoryBytes()
	if excess <= 0 || excess+x.grown-x.replaced.bytes <= x.allowedGrowth() {
		return true
	}
	x.outOfMemory = true
	x.c.StopTransaction()
	return false
}
