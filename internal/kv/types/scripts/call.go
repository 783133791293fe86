package scripts

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/lua"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// execution is the state of one script invocation.
type run struct {
	dialect  lua.Dialect
	c        *command.Context
	database int
	reads    bool    // writes are rejected
	refusal  []byte  // reply to commands that need memory; empty if memory is available
	rights   *rights // nil allows everything
	wrote    bool    // a write has been executed
	strayed  bool    // the script needs a key or server that is unavailable here
	grown    int64   // bytes that its commands may have added
	names    []byte  // scratch buffer for stored key names

	limits      Limits
	published   int64 // bytes of queued pub/sub messages
	isOutOfRoom bool  // allowedGrowth was exceeded; the script is rolled back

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
func (x *run) call(args [][]byte, r *command.Reply) (steps int64) {
	spec, problem := x.find(args)
	if problem == "" && x.rights != nil {
		problem = x.denied(spec, args)
	}
	switch {
	case problem != "":
	case x.inquires(spec):
		x.inquire(spec, args, r)
		return 0
	case x.moves(spec):
		if spec, args = x.move(spec, args, r); spec == nil {
			return 0
		}
	case spec.Scope == command.Connection || spec.Group == "pubsub":
		x.answer(spec, args, r)
		return 0
	default:
		x.names, problem = spec.Enter(x.c.Databases, x.database, args, x.names[:0])
	}
	if problem == "" {
		problem = x.refuse(spec, args)
	}
	if problem != "" {
		r.Error(problem)
		return 0
	}
	steps = x.cost(spec, args)
	if spec.IsWrite() && !x.wrote {
		x.wrote = true
		x.c.Store.Begin()
	}
	from := len(r.Buf)
	x.execute(spec, args, r)
	x.strayed = x.strayed || spec.Reaching && spec.LacksKeys(r.Buf[from:])
	if x.c.Fed != nil && spec.IsWrite() {
		for _, k := range spec.KeyArgs(args) {
			x.c.Fed(args[k.Index])
		}
	}
	return steps
}

// selectDatabase sets the database for subsequent commands.
func (x *run) enter(database int) {
	x.database, x.c.Database, x.c.Whole = database, database, x.c.Databases.IsWhole(database)
}

// lookupCommand returns the command named by args, or an error reply if the script cannot call it.
func (x *run) find(args [][]byte) (spec *command.Spec, problem string) {
	spec = x.c.Table.Lookup(args[0])
	if spec != nil && len(spec.Subcommands) > 0 && len(args) > 1 {
		spec = spec.Subcommand(args[1])
	}
	switch {
	case !x.knows(spec):
		return nil, errUnknown
	case !spec.ArityOK(len(args)):
		return nil, errArity
	case spec.NeededFormat(args) > formatOf(x.dialect): // an option that replicas of the entry's format may not know
		return nil, command.ErrSyntax
	case spec.Flags&command.NoScript != 0 && spec.Name != "wait", spec.Flags&command.ClusterOnly != 0:
		return nil, errNoScript
	case strings.HasPrefix(spec.Name, "xread") && mayBlock(args):
		return nil, "ERR " + spec.Name + " command is not allowed with BLOCK option from scripts"
	case x.reads && (spec.IsWrite() || x.moves(spec) || spec.Group == "pubsub" && !x.inquires(spec)):
		return nil, errReadOnly
	}
	return spec, ""
}

// isKnown reports whether a command is visible to the script. Commands newer than the format of the script's log entry
// are hidden, because a replica running an older version would not execute them.
func (x *run) knows(spec *command.Spec) bool {
	return spec != nil && spec.Flags&command.Internal == 0 && spec.Format <= formatOf(x.dialect)
}

// checkPermissions returns an error reply if the user may not execute the command, and "" otherwise.
func (x *run) denied(spec *command.Spec, args [][]byte) string {
	if x.inquires(spec) {
		args = args[:1] // PUBSUB needs no channel permission
	}
	if x.dialect == lua.Legacy && spec.Name == "set" {
		// Before format 5, IFEQ needed no read permission, and such log entries must replay as they ran.
		options := slices.DeleteFunc(slices.Clone(args[3:]), func(option []byte) bool { return command.Is(option, "IFEQ") })
		args = slices.Concat(args[:3], options)
	}
	problem := x.rights.problem(spec, args)
	if problem == "" && x.moves(spec) && !x.rights.mayChange(spec, args[1]) {
		return "ERR ACL failure in script: No permissions to access a key"
	}
	return problem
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
func (x *run) refuse(spec *command.Spec, args [][]byte) string {
	c := x.c
	if spec.Flags&command.DenyOOM != 0 || spec.Flags&command.LegacyDenyOOM != 0 && x.dialect == lua.Legacy {
		if len(x.refusal) > 0 && !x.wrote {
			return string(x.refusal)
		}
		if x.grown += spec.Growth(c.Store, args) + int64(command.CommandSize(args)); x.grown > maxGrowth {
			return errGrowth
		}
		if x.isOutOfRoom = x.grown > x.allowedGrowth(); x.isOutOfRoom {
			return x.outOfRoom()
		}
	}
	if !spec.HasKeys() {
		if pattern, ok := spec.NamesAsked(args); ok && !c.Whole {
			if c.HasNames(pattern) {
				return ""
			}
			x.strayed = true
			return command.ErrElsewhere
		}
		wholeDatabase := c.Partitions > 1 && c.Whole && spec.Flags&command.WholeDatabase != 0 && c.Reaches(ring.Anchor(x.database))
		if wholeDatabase || c.Partitions <= 1 && c.Reaches(nil) {
			return ""
		}
		if x.dialect == lua.Legacy {
			return errAllKeysLegacy
		}
		return errAllKeys
	}
	for k := range spec.KeySpecs {
		first, last, step := spec.KeySpecs[k].Find(args)
		for i := first; i <= last; i += step {
			if !c.Reaches(args[i]) {
				x.strayed = true
				return command.ErrElsewhere
			}
		}
	}
	return ""
}

// cost estimates the cost of a command in script steps. Commands not flagged as fast are assumed to visit every element
// of their keys.
func (x *run) cost(spec *command.Spec, args [][]byte) int64 {
	const perStep = 8
	steps := int64(20)
	if spec.IsWrite() {
		steps = 40
	}
	if spec.Flags&command.Fast != 0 {
		return steps
	}
	for k := range spec.KeySpecs {
		first, last, step := spec.KeySpecs[k].Find(args)
		for i := first; i <= last; i += step {
			it, _ := x.c.Store.Get(args[i])
			steps += elements(it) / perStep
		}
	}
	if !spec.HasKeys() {
		steps += int64(x.c.Store.Len()) / perStep
	}
	return steps
}

// elementCount returns the number of elements in a large collection, and the length in bytes of any other value.
func elements(it store.Item) int64 {
	if it.Exists() && it.Kind != store.String {
		if c := it.Collection(); c.IsLarge() {
			return int64(c.Trees[0].Count)
		}
	}
	return int64(len(it.Value))
}

// runConnectionCommand executes the connection and pub/sub commands that are meaningful in a script.
func (x *run) answer(spec *command.Spec, args [][]byte, r *command.Reply) {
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
	case "time":
		r.Array(2)
		r.BulkString(strconv.FormatInt(x.c.Now/1000, 10))
		r.BulkString(strconv.FormatInt(x.c.Now%1000*1000, 10))
	case "select":
		if n, ok := command.DatabaseArg(args[1], "", r); ok {
			x.enter(n)
			r.OK()
		}
	case "publish", "spublish":
		x.publish(command.Message{Channel: args[1], Text: args[2], Sharded: spec.Name == "spublish"}, r)
	default:
		r.Error("ERR '" + spec.FullName + "' is about the server that a client talks to, which a script does not know")
	}
}

// allows implements redis.acl_check_cmd.
func (x *run) allows(args [][]byte) (allowed, known bool) {
	spec := x.c.Table.Lookup(args[0])
	if spec != nil && len(spec.Subcommands) > 0 && len(args) > 1 {
		spec = spec.Subcommand(args[1])
	}
	if !x.knows(spec) || !spec.ArityOK(len(args)) {
		return false, false
	}
	return x.rights == nil || x.denied(spec, args) == "", true
}
