package scripts

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/lua"
)

// Limits lower what a script may do on nodes with little memory. The node of the client decides them and writes them into the
// command, so that every replica stops the same scripts. The zero value lowers nothing.
//
// They precede the refusal in its argument, from batch format 5 on: a zero byte, then both numbers as little-endian uint16.
type Limits struct {
	growth, memory uint16 // in MiB; see LimitsFor
}

const (
	limitsBytes = 5
	// freeGrowth is how many bytes a script may always add, as an ordinary write does that is admitted below the memory limit.
	freeGrowth = 4 << 20
	// leastMemory is the lowest limit of a script's own memory.
	leastMemory = 8 << 20
)

// LimitsFor returns the limits for a script when the data may grow by room bytes and the node's budget has that capacity. A script
// gets half of each: others may be running, and its log entry and what it overwrites take memory too.
func LimitsFor(room, budget int64) Limits {
	growth, memory := min(freeGrowth+max(room, 0)/2, maxGrowth), min(max(budget/2, leastMemory), lua.DefaultBytes)
	if growth == maxGrowth && memory == lua.DefaultBytes {
		return Limits{}
	}
	return Limits{growth: uint16(growth >> 20), memory: uint16(memory >> 20)}
}

// lastLimits spares an allocation for each script: limits change rarely.
var lastLimits atomic.Pointer[[limitsBytes]byte]

// encode returns the refusal argument of a script that is not refused anything else. It must not be changed.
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

// splitRefusal takes the refusal argument apart.
func splitRefusal(arg []byte) (l Limits, refusal []byte) {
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

// allowedGrowth returns how many bytes the script may add before it is stopped for lack of memory. The scripts of one log entry
// were given the same room, so they share it.
func (x *run) allowedGrowth() int64 {
	if x.limits.growth == 0 {
		return maxGrowth
	}
	allowed := int64(x.limits.growth) << 20
	if x.c.IsGathered() {
		allowed = min(allowed, x.limits.memoryBytes()) // it is copied several times on its way to the partitions
	}
	return max(allowed-x.c.Grown(), freeGrowth)
}

// outOfRoom is the reply of a script that adds more than allowedGrowth.
func (x *run) outOfRoom() string {
	return fmt.Sprintf("%s The script added more than the %d MiB available, and its writes were rolled back.",
		command.ErrOOM, x.allowedGrowth()>>20)
}

// execute executes a command. In the Standard dialect a read fails if its reply cannot fit into the script's memory.
func (x *run) execute(spec *command.Spec, args [][]byte, r *command.Reply) {
	if x.dialect == lua.Legacy || spec.IsWrite() {
		x.c.Execute(spec, args, r)
	} else if most := x.limits.memoryBytes(); !x.c.ExecuteCapped(spec, args, r, int(most)) {
		r.Error(fmt.Sprintf("ERR the reply would exceed the script memory limit of %d MiB: read less data per command", most>>20))
	}
}

// publish queues a message until the script has ended. In the Standard dialect, a script's messages must fit into half of its memory.
func (x *run) publish(m command.Message, r *command.Reply) {
	const overhead = 64 // bytes of a queued message beside its channel and text
	size, most := int64(len(m.Channel)+len(m.Text)+overhead), x.limits.memoryBytes()/2
	if x.dialect != lua.Legacy && x.published > 0 && x.published+size > most {
		r.Error(fmt.Sprintf("ERR a script can publish at most %d MiB: split the messages across several scripts", most>>20))
		return
	}
	x.published += size
	x.c.Publish(m)
	r.Int(0)
}
