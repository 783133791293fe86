package workspace

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// logCopies is how often a recorded command is in a node's memory while it is committed: in its FINISH step, in the COMMIT step, in
// the log entry of that step, in the log's write buffer, and in the commit record. The memory of the store, which is dropped by then,
// covers one more.
const logCopies = 5

// log records the writes of an execution as commands for single partitions.
type log struct {
	entries []entry
	bytes   int64
	growth  int64
	// blockBytes is the size of the largest block of a Transfer.
	blockBytes int64
	// stringBytes is the most memory that a replica needs to receive one of the strings that Transfers read from their partitions.
	stringBytes int64
}

type entry struct {
	partition uint32
	commands  []byte // encoded by twophase.AppendCommand
	growth    int64
	transfer  *Transfer // must be staged for the commands; may be nil
}

func (l *log) add(partition uint32, commands []byte, growth int64) {
	l.entries, l.bytes = append(l.entries, entry{partition, commands, growth, nil}), l.bytes+int64(len(commands))
	l.growth += growth
}

func (l *log) truncate(entries int) {
	for _, e := range l.entries[entries:] {
		l.bytes, l.growth = l.bytes-int64(len(e.commands)), l.growth-e.growth
	}
	l.entries = l.entries[:entries]
}

// Run implements command.Workspace.
func (x *execution) Run(c *command.Context, spec *command.Spec, args [][]byte, r *command.Reply) {
	switch {
	case isScript(spec):
		x.script = scriptStart{entries: len(x.log.entries), keys: len(x.keys), flushed: x.all.flushed}
		published := len(c.Messages)
		spec.Run(c, args, r)
		x.scriptBytes = 0
		x.reserveMessages(c.Messages[published:])
		return
	case spec.Flags&command.PubSub != 0, isDatabaseWrapper(spec) && spec.IsWrite(): // the wrapped command returns here
		spec.Run(c, args, r)
		return
	case isBroadcast(spec):
		x.runBroadcast(spec, args, r)
		return
	case spec.IsSwap():
		x.runSwap(spec, args, r)
		return
	case !isSupported(spec, args):
		x.stop(ErrUnsupported)
	case spec.Name == "dbsize":
		r.Int(x.countKeys(c.Database))
		return
	case spec.Name == "scan" && !c.SinglePartition:
		x.scanPartitions(args, r)
		return
	case spec.Name == "scan":
		x.prepareScan(args)
	case !c.InScript: // a script has already prepared its command
		x.Prepare(spec, args)
	}
	x.reserveEstimate(spec, args)
	x.mayAddData = x.mayAddData || spec.Flags&command.DenyOOM != 0
	switch partition, one := x.Router.OnePartition(spec, args); {
	case !spec.IsWrite() && spec.Merge == command.MergeFound && !c.InScript:
		x.runStreamRead(spec, args, r)
	case !spec.IsWrite() || x.probe != nil:
		spec.Run(c, args, r)
	case one && spec.Flags&command.Internal == 0 && !spec.UsesUndeclaredKeys(args):
		x.runInOnePartition(partition, spec, args, r)
	default:
		x.runAcrossPartitions(spec, args, r)
	}
	x.reserve(0)
}

// Rollback implements command.Workspace.
func (x *execution) Rollback() {
	x.log.truncate(x.script.entries)
	x.undoFlushes()
	for key := range x.misordered {
		x.misordered[key] = true // the script may have reordered it
	}
}

const scriptingGroup = "scripting"

func isScript(spec *command.Spec) bool { return spec.Group == scriptingGroup && spec.HasKeys() }

// isDatabaseWrapper reports whether a command is the result of command.InDatabase.
func isDatabaseWrapper(spec *command.Spec) bool {
	return spec.Flags&command.Internal != 0 && spec.Flags&command.DatabaseWide != 0
}

// isSupported reports whether a command depends only on keys and scripts, and writes only the keys that it names.
func isSupported(spec *command.Spec, args [][]byte) bool {
	if spec.Flags&command.Internal != 0 {
		return isMove(spec, args) || !spec.IsWrite() && (spec.HasKeys() || spec.Group == scriptingGroup)
	}
	return !spec.IsWrite() || spec.HasKeys()
}

// isMove reports whether a command is the internal form of MOVE.
func isMove(spec *command.Spec, args [][]byte) bool {
	if spec.Flags&command.Internal == 0 {
		return false
	}
	asked, _ := command.ClientCommand(spec, args)
	return asked != nil && asked.Name == "move"
}

// runStreamRead runs an XREAD, which limits its own reply. The call is charged only for the finished reply: a deferred call reserves
// nothing for the buffers in which that is assembled.
func (x *execution) runStreamRead(spec *command.Spec, args [][]byte, r *command.Reply) {
	whole := command.Reply{Proto: r.Proto}
	spec.Run(x.context, args, &whole)
	x.reserve(int64(len(whole.Buf)))
	r.Raw(whole.Buf)
}

// runInOnePartition runs a write that its partition can replay as it is.
func (x *execution) runInOnePartition(partition uint32, spec *command.Spec, args [][]byte, r *command.Reply) {
	c := x.context
	seed, revision, written := c.Random(), x.store.Revision(), x.written()
	c.Reseed(seed)
	spec.Run(c, args, r)
	if x.store.Revision() == revision && !notify.EmitsWithoutChange(c, spec, args) {
		return
	}
	var commands []byte
	if c.HasDrawnRandom() {
		commands = twophase.AppendClock(nil, c.Now, seed)
	}
	x.log.add(partition, twophase.AppendCommand(commands, args), x.written()-written)
}

// written returns the number of bytes by which writes have grown the keys.
func (x *execution) written() int64 { return x.store.Written() + x.stringGrowth }

// runAcrossPartitions runs a write that no partition can replay alone. It records equivalent single-partition commands if there are
// any, and otherwise the resulting values.
func (x *execution) runAcrossPartitions(spec *command.Spec, args [][]byte, r *command.Reply) {
	writes := x.phaseWrites(spec, args)
	x.context.Equivalents, x.context.EquivalentsGrowth = nil, nil
	x.store.CopyLazily(true)
	changed, events := notify.Capture(x.context, spec, args, r)
	x.store.CopyLazily(false)
	switch {
	case len(changed) == 0:
	case x.context.Equivalents != nil:
		x.recordEquivalents(x.context.Equivalents, x.context.EquivalentsGrowth)
	case writes != nil:
		x.record(writes)
	case spec.Scope == command.Keys && (spec.KeysInterdependent == nil || !spec.KeysInterdependent(args)):
		x.record([][][]byte{args})
	case spec.IsBlockingWrite():
		x.record(perKey(spec, args, changed))
	default:
		for _, key := range changed {
			x.recordValue(key, events[string(key)])
		}
	}
}

// phaseWrites returns the writes of a command that has command.Phases, such as LMOVE, or nil. It must be called before the command.
func (x *execution) phaseWrites(spec *command.Spec, args [][]byte) [][][]byte {
	table := x.context.Table
	if spec.NonBlockingArgs != nil {
		args = spec.NonBlockingArgs(args)
		spec = table.Executable(args)
	}
	if spec.Phases == nil {
		return nil
	}
	phases := spec.Phases(args)
	replies := make([][]byte, len(phases.Reads))
	for i, read := range phases.Reads {
		r := command.Reply{Proto: 2}
		table.Executable(read).Run(x.context, read, &r)
		replies[i] = r.Buf
	}
	return phases.Writes(replies, &command.Reply{Proto: 2})
}

// perKey reduces a command such as BLPOP or XREADGROUP to one command for each key that it changed.
func perKey(spec *command.Spec, args, changed [][]byte) (commands [][][]byte) {
	for i, key := range keysOf(spec, args) {
		if slices.ContainsFunc(changed, func(k []byte) bool { return string(k) == string(key) }) {
			if commands = append(commands, spec.SingleKeyArgs(args, i)); !spec.KeySpecs[0].Paired {
				break // it pops from only one key
			}
		}
	}
	return commands
}

// recordEquivalents records single-key commands. growth may be nil.
func (x *execution) recordEquivalents(commands [][][]byte, growth []int64) {
	for i := range commands {
		x.record(commands[i : i+1])
		if last := &x.log.entries[len(x.log.entries)-1]; growth != nil && growth[i] > last.growth {
			x.log.growth, last.growth = x.log.growth+growth[i]-last.growth, growth[i]
		}
	}
}

// record splits commands by partition and records the parts.
func (x *execution) record(commands [][][]byte) {
	for _, args := range commands {
		spec, parts := x.context.Table.Executable(args), routing.NewFanout(x.Router)
		parts.Add(spec, args, 2)
		partitions, _ := ByPartition(x.Router, keysOf(spec, args))
		for _, p := range partitions {
			growth := 0
			if spec.Flags&command.DenyOOM != 0 {
				growth = len(parts.Commands(p))
			}
			x.log.add(p, parts.Commands(p), int64(growth))
		}
	}
}
