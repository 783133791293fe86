package scripts

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// execution is the state of one script invocation.
type execution struct {
	dialect     lua.Dialect
	c           *command.Context
	machine     *lua.Machine // while it runs
	database    int
	micros      int64        // what TIME returns, in Unix microseconds
	readOnly    bool         // writes are rejected
	oomError    []byte       // reply to commands that need memory; empty if memory is available
	permissions *permissions // nil allows everything
	denials     command.Denials
	wrote       bool   // a write has been executed
	needsRetry  bool   // the script needs a key or server that is unavailable here
	grown       int64  // bytes that its commands may have added
	lasting     int64  // the sum of their Cost.Lasting
	nameBuf     []byte // scratch buffer for stored key names

	limits      Limits
	replaced    replacedValues
	published   int64 // bytes of queued pub/sub messages
	outOfMemory bool  // allowedGrowth was exceeded; the script is rolled back

	needsServer bool // needsRetry was caused by a server query
}

const (
	errUnknown  = "ERR Unknown Redis command called from script"
	errArity    = "ERR Wrong number of args calling Redis command from script"
	errNoScript = "ERR This Redis command is not allowed from script"
	errReadOnly = "ERR Write commands are not allowed from read-only scripts."
	errAllKeys  = "ERR Script attempted to access all keys of a database that spans several partitions: " +
		"use a single-partition database (SELECT 1)"

	// errAllKeysLegacy is errAllKeys before format 5. A script can store the text, so old entries must get the same one.
	errAllKeysLegacy = "ERR Script attempted to access all keys, and its partition has only some of them: " +
		"use a database that is whole, as SELECT 1 does"

	// maxGrowth is the number of bytes that a script's commands may add. It affects the outcome of log entries, so all
	// replicas must agree on it.
	maxGrowth = 512 << 20
)

var errGrowth = "ERR a script may add " + strconv.Itoa(maxGrowth>>20) + " MiB: do less in one script"

// call executes a command on behalf of the script. It returns the command's cost in steps, excluding the cost of its
// reply.
func (x *execution) call(args [][]byte, r *command.Reply) (steps int64) {
	spec, errMsg := x.lookupCommand(args)
	if errMsg == "" && x.permissions != nil {
		if denial, allowed := x.checkPermissions(spec, args); !allowed {
			x.denials.Add(denial)
			errMsg = x.permissions.message(denial, x.c.Allows(formats.ScriptDenials))
		}
	}
	switch {
	case errMsg != "":
	case x.rejectsAsWrite(spec):
		errMsg = errReadOnly
	case x.leavesNodeScope(spec, args):
		errMsg = clusterModeError(spec)
	case x.isServerQuery(spec):
		x.queryServer(spec, args, r)
		return 0
	case x.isMove(spec):
		if spec, args = x.move(spec, args, r); spec == nil {
			return 0
		}
	case spec.Name == "swapdb" && x.c.Allows(formats.Workspaces):
		if spec, args = x.swap(args, r); spec == nil {
			return 0
		}
	case spec.Scope == command.Connection || spec.Group == "pubsub":
		x.runConnectionCommand(spec, args, r)
		return 0
	default:
		x.nameBuf, errMsg = spec.QualifyKeys(x.c.Databases, x.database, args, x.nameBuf[:0])
	}
	grown := x.grown
	if errMsg == "" {
		errMsg = x.checkRunnable(spec, args)
	}
	if errMsg == "" {
		errMsg = x.checkCost(spec, args)
		if errMsg != "" {
			r.Error(errMsg)
			return command.MaxSteps / 4 // the estimate may have taken long
		}
	}
	if errMsg != "" {
		r.Error(x.c.ErrorText(errMsg))
		return x.refusalCost(spec)
	}
	if spec.IsWrite() && !x.chargeUndo(spec, args) {
		r.Error(x.oomReply())
		return 0
	}
	cost := x.estimate(spec, args)
	if spec.IsWrite() && !x.wrote {
		x.wrote = true
		x.c.Store.Begin()
	}
	from := len(r.Buf)
	x.c.SearchSteps = 0
	revision := x.c.Store.Revision()
	repeated := x.c.MeasureWork(spec, args, func() { x.execute(spec, args, r) })
	if spec.CopiesData() && x.c.Allows(formats.BoundedWork) {
		x.grown = grown + x.actualGrowth(spec, args, x.grown-grown, revision)
	}
	if x.permissions != nil && x.listsKeys(spec) && spec.Name != "dbsize" {
		x.permissions.filter(x.database, spec, r, from)
	}
	x.needsRetry = x.needsRetry || spec.MayAccessUndeclared && spec.NeedsNonLocalKeys(r.Buf[from:])
	if x.c.OnKeyReady != nil && spec.IsWrite() {
		for _, k := range spec.KeyArgs(args) {
			x.c.OnKeyReady(args[k.Index])
		}
	}
	return x.actualCost(cost, spec, args) + repeated
}

// tryCall is call during an attempt that may miss; see store.Loads. It stops the script instead of unwinding the interpreter.
func (x *execution) tryCall(args [][]byte, r *command.Reply) (steps int64) {
	from, mark, complete := len(r.Buf), r.Mark(), false
	x.c.Store.Tiering.Loads().Try(func() { steps, complete = x.call(args, r), true })
	if !complete {
		earlier := r.Buf[:min(from, len(r.Buf))]
		r.Rewind(mark)
		r.Buf = earlier
		r.Error("ERR a value is not in memory") // never sent
		return command.MaxSteps
	}
	return steps
}

// selectDatabase sets the database for subsequent commands.
func (x *execution) selectDatabase(database int) {
	x.database, x.c.Database, x.c.SinglePartition = database, database, x.c.Databases.IsSinglePartition(database)
}

// lookupCommand returns the command named by args, or an error reply if the script cannot call it.
func (x *execution) lookupCommand(args [][]byte) (spec *command.Spec, errMsg string) {
	spec = x.c.Table.Lookup(args[0])
	if spec != nil && len(spec.Subcommands) > 0 && len(args) > 1 {
		spec = spec.Subcommand(args[1])
	}
	switch {
	case !x.isKnown(spec):
		return nil, errUnknown
	case !spec.ArityOK(len(args)):
		return nil, errArity
	case x.dialect == lua.Legacy && spec.NeededFormat(args) == formats.StandardLua:
		// Replicas of the entry's format may not know the option. Commands reject later options themselves; see command.Context.Allows.
		return nil, command.ErrSyntax
	case spec.Flags&command.NoScript != 0 && !x.isWait(spec), spec.Flags&command.ClusterOnly != 0, spec.FullName == "cluster|keyslot":
		return nil, errNoScript
	case strings.HasPrefix(spec.Name, "xread") && mayBlock(args) && !x.c.Allows(formats.Redis8Scripts):
		return nil, "ERR " + spec.Name + " command is not allowed with BLOCK option from scripts"
	case x.rejectsAsWrite(spec) && !x.c.Allows(formats.Redis8Scripts):
		return nil, errReadOnly
	}
	return spec, ""
}

func (x *execution) rejectsAsWrite(spec *command.Spec) bool {
	return x.readOnly && (spec.IsWrite() || x.isMove(spec) || spec.Group == "pubsub" && !x.isServerQuery(spec))
}

func (x *execution) isWait(spec *command.Spec) bool {
	return spec.Name == "wait" || spec.Name == "waitaof" && x.c.Allows(formats.Redis8Scripts)
}

// isKnown reports whether a command is visible to the script. Commands newer than the format of the script's log entry
// are hidden, because a replica running an older version would not execute them.
func (x *execution) isKnown(spec *command.Spec) bool {
	return spec != nil && spec.Flags&command.Internal == 0 && x.c.Allows(spec.Format)
}

// checkPermissions reports whether the user may execute the command, and otherwise why not.
func (x *execution) checkPermissions(spec *command.Spec, args [][]byte) (_ command.Denial, allowed bool) {
	if x.isServerQuery(spec) {
		args = args[:1] // PUBSUB needs no channel permission
	}
	if spec.Name == "set" && !x.c.Allows(formats.Redis8) {
		// IFEQ needs read permission since format 5, and the other conditions since format 6. Older log entries must replay as they ran.
		options := slices.DeleteFunc(slices.Clone(args[3:]), func(option []byte) bool {
			return !command.Is(option, "GET") && (x.dialect == lua.Legacy || !command.Is(option, "IFEQ"))
		})
		args = slices.Concat(args[:3], options)
	}
	denial, allowed := x.permissions.check(x.database, spec, args)
	if denial.Reason == deniedKey && x.listsKeys(spec) {
		return denial, true
	}
	if allowed && x.isMove(spec) && !x.permissions.mayChange(x.database, spec, args) {
		return command.Denial{Reason: deniedKey, Command: spec.FullName, Object: string(args[1])}, false
	}
	return denial, allowed
}

// listsKeys reports whether a command lists or counts keys, and needs no permission for them.
func (x *execution) listsKeys(spec *command.Spec) bool {
	return slices.Contains([]string{"keys", "scan", "randomkey", "dbsize"}, spec.Name) && x.c.Allows(formats.Redis8Scripts)
}

// mayBlock reports whether an XREAD or XREADGROUP call has the BLOCK option.
func mayBlock(args [][]byte) bool {
	for _, a := range args {
		switch {
		case command.Is(a, "STREAMS"):
			return false
		case command.Is(a, "BLOCK"):
			return true
		}
	}
	return false
}

// checkRunnable returns an error reply if the command exceeds a memory limit or needs keys outside this partition, and
// "" otherwise.
func (x *execution) checkRunnable(spec *command.Spec, args [][]byte) string {
	c := x.c
	if c.Workspace != nil {
		c.Workspace.Prepare(spec, args)
	}
	if spec.Flags&command.DenyOOM != 0 || spec.Flags&command.LegacyDenyOOM != 0 && x.dialect == lua.Legacy {
		if len(x.oomError) > 0 && !x.wrote {
			return string(x.oomError)
		}
		if x.grown += x.growthOf(spec, args); x.grown > maxGrowth {
			return errGrowth
		}
		if x.outOfMemory = x.grown-x.replaced.bytes > x.allowedGrowth(); x.outOfMemory {
			return x.oomReply()
		}
	}
	if !spec.HasKeys() {
		if pattern, ok := spec.KeyPattern(args); ok && (!c.SinglePartition || c.Workspace != nil) {
			if c.HasKeysMatching(spec, pattern) {
				return ""
			}
			x.needsRetry = true
			return command.ErrNonLocalKey
		}
		switch flushesAll := spec.Name == "flushall" && c.Allows(formats.Workspaces); {
		case flushesAll && c.Workspace != nil:
			return ""
		case flushesAll && c.Partitions > 1:
			x.needsRetry = true
			return command.ErrNonLocalKey
		}
		wholeDatabase := c.Partitions > 1 && c.SinglePartition && spec.Flags&command.DatabaseWide != 0 && c.CanAccess(ring.Anchor(x.database))
		if wholeDatabase || c.Partitions <= 1 && c.CanAccess(nil) {
			return ""
		}
		if x.dialect == lua.Legacy {
			return errAllKeysLegacy
		}
		if c.Allows(formats.Workspaces) && spec.Flags&command.DatabaseWide != 0 && c.Workspace == nil { // the database is in another partition
			x.needsRetry = true
			return command.ErrNonLocalKey
		}
		return errAllKeys
	}
	if c.Workspace != nil {
		return ""
	}
	for k := range spec.KeySpecs {
		first, last, step := spec.KeySpecs[k].Find(args)
		for i := first; i <= last; i += step {
			if !c.CanAccess(args[i]) {
				x.needsRetry = true
				return command.ErrNonLocalKey
			}
		}
	}
	return ""
}

// runConnectionCommand executes the connection and pub/sub commands that are meaningful in a script.
func (x *execution) runConnectionCommand(spec *command.Spec, args [][]byte, r *command.Reply) {
	switch spec.Name {
	case "ping":
		if len(args) > 1 {
			r.Bulk(args[1])
		} else {
			r.Simple("PONG")
		}
	case "echo":
		r.Bulk(args[1])
	case "wait": // does not block in a script, as in Redis
		r.Int(0)
	case "waitaof":
		r.Array(2)
		r.Int(0)
		r.Int(0)
	case "time":
		r.Array(2)
		r.BulkString(strconv.FormatInt(x.micros/1e6, 10))
		r.BulkString(strconv.FormatInt(x.micros%1e6, 10))
	case "select":
		if n, ok := command.DatabaseArg(args[1], "", r); ok {
			x.selectDatabase(n)
			r.OK()
		}
	case "publish", "spublish":
		x.publish(command.Message{Channel: args[1], Text: args[2], Sharded: spec.Name == "spublish"}, r)
	default:
		r.Error(fmt.Sprintf(x.c.ErrorText(command.ErrfServerCommand), spec.FullName))
	}
}

// allows implements redis.acl_check_cmd.
func (x *execution) allows(args [][]byte) (allowed, known bool) {
	spec := x.c.Table.Lookup(args[0])
	if spec != nil && len(spec.Subcommands) > 0 && len(args) > 1 {
		spec = spec.Subcommand(args[1])
	}
	if !x.isKnown(spec) || !spec.ArityOK(len(args)) {
		return false, false
	}
	if x.permissions == nil {
		return true, true
	}
	_, allowed = x.checkPermissions(spec, args)
	return allowed, true
}
