package scripts

import (
	"math/rand/v2"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

const noScript = "NOSCRIPT No matching script. Please use EVAL."

// program is a script or a library function.
type program struct {
	*lua.Program
	flags    lua.Flags
	function string // function name; empty for a script
	name     string // the digest of a script, or the function name
}

// RINGKV.RUN command oom-error permissions name text numkeys [anchor] [key ...] [arg ...]
func execute(c *command.Context, args [][]byte, r *command.Reply) {
	name, _ := clientCommand(args)
	asked := string(name)
	p, ok := findProgram(c, asked, args, r)
	if !ok {
		return
	}
	keys, rest, ok := splitKeys(asked, args, r)
	if !ok {
		return
	}
	x := &execution{c: c, dialect: dialectOf(args), permissions: cachedPermissions(args[permissionsAt])}
	x.micros = c.ScriptTime(string(args[0]) == runName)
	x.limits, x.oomError = decodeLimits(args[oomErrorAt])
	if len(keys) > 0 && ring.IsSinglePartition(keys[0]) {
		x.database, keys = ring.Database(keys[0]), keys[1:]
	}
	onlyReads := strings.HasSuffix(asked, "_ro")
	if !x.admit(p.flags, onlyReads, r) {
		return
	}
	x.readOnly = x.readOnly || string(args[0]) == readName
	env := lua.Env{
		Name: p.name, Keys: make([][]byte, len(keys)), Args: rest, Seed: seed(c, args), Steps: c.WorkLimit.BeginScript(),
		Call: x.call, Allowed: x.allows,
	}
	if c.Store.Tiering.Loads() != nil {
		env.Call = x.tryCall
	}
	if c.IsInline() && !limitInline(c, &env) {
		return
	}
	env.Bytes, env.Budget = x.limits.memoryBytes(), r
	if workspace, ok := c.Workspace.(lua.Budget); ok {
		env.Budget = workspace
	}
	for i, key := range keys {
		_, env.Keys[i] = ring.ParseStoredKey(key)
	}
	c.SeedChoices(env.Seed)
	batchFormat := c.Format
	c.InLegacyScript, c.Format = x.dialect == lua.Legacy, formatOfCall(args)
	env.CountsAll = c.Allows(formats.ScriptCosts)
	x.run(p, &env, r)
	c.InLegacyScript, c.Format = false, batchFormat
}

// runUnprepared runs a script call that was not translated by a server. It runs with all permissions and in the legacy
// dialect, as such log entries always have.
func runUnprepared(c *command.Context, args [][]byte, r *command.Reply) {
	spec, run := Command(c.Table.Lookup(args[0]), args, &Caller{Database: c.Database, Databases: c.Databases})
	spec.Run(c, run, r)
}

// run runs the program. Its effects are rolled back if it is stopped or needs a key from another partition.
func (x *execution) run(p program, env *lua.Env, r *command.Reply) {
	c := x.c
	database, whole, messages, reply := c.Database, c.SinglePartition, len(c.Messages), len(r.Buf)
	partitions, lookups := c.Partitions, c.Lookups
	if c.InScript = true; c.HasAllSlots {
		c.Partitions = 1
	}
	x.selectDatabase(x.database)
	machine := programs.machines.Get().(*lua.Machine)
	x.machine = machine
	var stopped *lua.Stopped
	if p.function == "" {
		stopped = machine.Run(p.Program, env, r)
	} else {
		stopped = machine.CallFunction(p.Program, p.function, env, r)
	}
	c.CountSteps(machine.Steps())
	c.EndScript(p.name, machine.Steps(), stopped != nil)
	programs.machines.Put(machine)
	r.ReleaseWork()
	c.Database, c.SinglePartition, c.InScript, c.Partitions = database, whole, false, partitions
	switch {
	case stopped != nil || x.needsRetry || x.outOfMemory:
		c.Messages = c.Messages[:messages]
		if x.wrote {
			c.Store.Rollback()
		}
		if c.Workspace != nil {
			c.Workspace.Rollback()
		}
		if x.needsRetry {
			r.Buf, c.Lookups = r.Buf[:reply], lookups
			r.Error(x.retryError())
			c.MarkNonLocal()
		}
		if x.outOfMemory && !x.needsRetry {
			r.Buf = r.Buf[:reply]
			r.Error(x.oomReply())
		}
	case x.wrote:
		c.Store.Commit()
		c.UseGrowth(max(0, x.grown-x.replaced.bytes))
		if x.grown > freeGrowth/4 {
			c.AddGrown(x.grown)
		}
	case x.published > 0 && c.Allows(formats.BoundedWork):
		c.UseGrowth(x.grown)
	}
	if !x.needsRetry {
		r.Denials.Merge(x.denials)
	}
	if !x.needsRetry && command.IsNonLocalError(r.Buf[reply:]) { // alter the script's own reply so that the node does not retry
		r.Buf = append(r.Buf[:len(r.Buf)-len("\r\n")], ".\r\n"...)
	}
}

func (x *execution) retryError() string {
	if x.needsServer {
		return command.ErrNeedsServer
	}
	return command.ErrNonLocalKey
}

// seed returns the seed for math.random. For a write it is the same on all replicas.
func seed(c *command.Context, args [][]byte) uint64 {
	if string(args[0]) == runName {
		return c.Random()
	}
	return rand.Uint64()
}

// findProgram returns the script or function to run. On failure it writes an error reply.
func findProgram(c *command.Context, asked string, args [][]byte, r *command.Reply) (p program, ok bool) {
	if isFunction(asked) {
		return findFunction(c.Store, loaderOf(args), string(args[nameAt]), r)
	}
	text := args[textAt]
	if len(text) == 0 {
		if text = findScript(c.Store, string(args[nameAt])); text == nil {
			r.Error(noScript)
			return p, false
		}
	}
	s, err := programs.script(dialectOf(args), text)
	if err != nil {
		r.Error(err.Error())
		return p, false
	}
	p = program{Program: s.Program, flags: s.Flags(), name: s.digest}
	if len(args[nameAt]) > 0 && string(args[nameAt]) != s.digest { // the empty script
		p.name = string(args[nameAt])
	}
	if len(args[textAt]) > 0 && string(args[0]) == runName {
		cacheEvalScript(c.Store, args[nameAt], text)
	}
	return p, true
}

// splitKeys separates keys from other arguments. On failure it writes an error reply.
func splitKeys(asked string, args [][]byte, r *command.Reply) (keys, rest [][]byte, ok bool) {
	all := args[fixedArgs:]
	switch n, isInt := command.ParseInt(args[countAt]); {
	case !isInt && isFunction(asked):
		r.Error("ERR Bad number of keys provided")
	case !isInt:
		r.Error(command.ErrNotInteger)
	case n > int64(len(all)):
		r.Error("ERR Number of keys can't be greater than number of args")
	case n < 0:
		r.Error("ERR Number of keys can't be negative")
	default:
		return all[:n], all[n:], true
	}
	return nil, nil, false
}

// admit applies the script's declared flags and reports whether it may run. If not, it writes an error reply.
func (x *execution) admit(flags lua.Flags, onlyReads bool, r *command.Reply) bool {
	x.readOnly = onlyReads
	if flags&lua.Declared == 0 {
		return true
	}
	x.readOnly = x.readOnly || flags&lua.NoWrites != 0
	switch {
	case flags&lua.NoWrites != 0:
	case onlyReads:
		r.Error("ERR Can not execute a script with write flag using *_ro command.")
		return false
	case flags&lua.AllowOOM != 0:
		x.oomError = nil
	case len(x.oomError) > 0:
		r.Error(string(x.oomError))
		return false
	}
	return true
}
