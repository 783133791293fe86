package scripts

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // it names scripts, as clients do
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// Argument positions of the internal command that runs a script or function:
//
//	RINGKV.RUN command oom-error permissions name text numkeys [anchor] [key ...] [arg ...]
//
// The arguments are:
//
//   - command: the client's command, such as evalsha, with its dialect suffix.
//   - oom-error: the reply to commands that need memory, or empty if memory is available. Limits may precede it.
//   - permissions: the user's encoded permissions; empty allows everything.
//   - name: the script's digest or the function's name.
//   - text: the script's source, or empty if the partition already stores it.
//   - anchor: present only in single-partition databases, and counted in numkeys.
const (
	commandAt = 1 + iota
	oomErrorAt
	permissionsAt
	nameAt
	textAt
	countAt
	fixedArgs
)

// Caller describes the client and server on whose behalf a script runs.
type Caller struct {
	Database int
	// Databases records which databases are single-partition.
	Databases ring.Layout
	// Permissions are the user's encoded permissions. Nil allows everything.
	Permissions []byte
	// InTransaction is set if the script is part of a transaction.
	InTransaction bool
	// AsWrite treats the script as a write unless it is declared read-only.
	AsWrite bool
	// IsReadOnlyFunction reports whether a function has the no-writes flag.
	IsReadOnlyFunction func(function string) bool
	// Cache holds the scripts known to the server.
	Cache *SourceCache
	// Format is the batch format that the cluster allows. It selects the dialect of Lua.
	Format int
	// Limits apply from format 5 on.
	Limits Limits
}

// Command translates a client command that runs a script into the internal command. The keys in args must already be in
// their stored form.
func Command(spec *command.Spec, args [][]byte, caller *Caller) (*command.Spec, [][]byte) {
	name, text, cached := args[1], []byte(nil), false
	switch commandName := spec.Name; {
	case isFunction(commandName):
	case isDigest(commandName):
		name = bytes.ToLower(name)
		text = caller.Cache.find(name)
		cached = text != nil
	default:
		text = name
		name = Digest(text)
		cached = caller.Cache.put(name, text)
		if len(text) == 0 {
			text = emptyScript
		}
	}
	run, dialect := runName, dialectFor(caller.Format)
	switch {
	case spec.Flags&command.ReadOnly != 0, declaresNoWrites(dialect, text),
		isFunction(spec.Name) && caller.IsReadOnlyFunction != nil && caller.IsReadOnlyFunction(string(name)):
		run = readName
	// A script's first run is always a write, so that the partition stores the source for clients of other nodes.
	case cached && !caller.InTransaction && !caller.AsWrite && isProvablyReadOnly(spec.Table(), dialect, text):
		run = readName
	}
	if caller.InTransaction && len(text) > 0 {
		name = nil // see cacheEvalScript
	}
	out := make([][]byte, fixedArgs, len(args)+fixedArgs)
	out[0], out[commandAt], out[permissionsAt] = []byte(run), withFormatSuffix(spec.Name, caller.Format), caller.Permissions
	out[oomErrorAt], out[nameAt], out[textAt], out[countAt] = caller.Limits.encode(dialect), name, text, args[2]
	if n, ok := command.ParseInt(args[2]); ok && n >= 0 && n <= int64(len(args)-3) && caller.Databases.IsSinglePartition(caller.Database) {
		out[countAt] = strconv.AppendInt(nil, n+1, 10)
		out = append(out, ring.Anchor(caller.Database))
	}
	return spec.Table().Lookup(out[0]), append(out, args[3:]...)
}

// forLayout implements command.LayoutHooks.ForLayout. In database 0, it adds or removes the anchor and converts the keys.
func forLayout(run *command.Spec, args [][]byte, layout ring.Layout) (*command.Spec, [][]byte) {
	n, ok := command.ParseInt(args[countAt])
	if !ok || n < 0 || n > int64(len(args)-fixedArgs) {
		return run, args
	}
	keys, rest := args[fixedArgs:fixedArgs+n], args[fixedArgs+n:]
	if n == 0 && !layout.IsSinglePartition(0) || n > 0 && !slices.ContainsFunc(keys, layout.IsForeign) {
		return run, args
	}
	out := slices.Clone(args[:fixedArgs])
	if layout.IsSinglePartition(0) {
		out = append(out, ring.Anchor(0))
	}
	if n > 0 && ring.IsSinglePartition(keys[0]) {
		keys = keys[1:]
	}
	for _, key := range keys {
		out = append(out, layout.Convert(key))
	}
	out[countAt] = strconv.AppendInt(nil, int64(len(out)-fixedArgs), 10)
	return run, append(out, rest...)
}

// IsScriptCall reports whether a command runs a script or function. See Command.
func IsScriptCall(spec *command.Spec) bool { return spec.Group == "scripting" && spec.HasKeys() }

// declaresNoWrites reports whether a script has the no-writes flag.
func declaresNoWrites(d lua.Dialect, text []byte) bool {
	if !bytes.HasPrefix(text, []byte("#!")) {
		return false
	}
	p, err := programs.script(d, text)
	return err == nil && p.Flags()&lua.NoWrites != 0
}

// isProvablyReadOnly reports whether every command the script can call is statically known and only reads its keys.
func isProvablyReadOnly(table *command.Table, d lua.Dialect, text []byte) bool {
	p, err := programs.script(d, text)
	return err == nil && p.traitsIn(table).onlyReads
}

// MayRead reports whether a script may call a read-only command. It returns false only if the script's text proves that it does not.
func MayRead(run *command.Spec, args [][]byte) bool {
	p, err := programs.script(dialectOf(args), args[textAt])
	return err != nil || len(args[textAt]) == 0 || p.traitsIn(run.Table()).mayRead
}

// mayCrossPartitions reports whether a script may need undeclared keys from other partitions.
func mayCrossPartitions(run *command.Spec, args [][]byte) bool {
	p, err := programs.script(dialectOf(args), args[textAt])
	if err != nil {
		return false
	}
	t, rest := p.traitsIn(run.Table()), args[fixedArgs:]
	if len(rest) > 0 && ring.IsSinglePartition(rest[0]) { // the database is entirely in this partition
		return t.countsReceivers || t.leavesDatabase || t.reachesOtherDatabases
	}
	return t.countsReceivers || t.usesUndeclaredKeys || len(args[textAt]) == 0
}

// hidesCommands reports whether a script may call commands that the call's text does not name, as a function does.
func hidesCommands(args [][]byte) bool {
	if len(args[textAt]) == 0 {
		return true
	}
	p, err := programs.script(dialectOf(args), args[textAt])
	if err != nil {
		return false
	}
	_, known := p.Commands()
	return !known
}

// usesUndeclaredKeys reports whether a script may use keys outside KEYS. It returns false only if the script's text proves
// that it does not; a function, or a script whose text the call does not carry, may.
func usesUndeclaredKeys(run *command.Spec, args [][]byte) bool {
	if len(args[textAt]) == 0 {
		return true
	}
	p, err := programs.script(dialectOf(args), args[textAt])
	return err == nil && p.traitsIn(run.Table()).usesUndeclaredKeys
}

// clientArgs reconstructs the arguments that the client sent.
func clientArgs(args [][]byte) [][]byte {
	first := args[nameAt]
	name, _ := clientCommand(args)
	if !isFunction(string(name)) && !isDigest(string(name)) {
		first = args[textAt]
	}
	rest := args[fixedArgs:]
	out := append(make([][]byte, 0, 3+len(rest)), name, first, args[countAt])
	if len(rest) > 0 && ring.IsSinglePartition(rest[0]) {
		n, _ := command.ParseInt(args[countAt])
		out[2], rest = strconv.AppendInt(nil, n-1, 10), rest[1:]
	}
	for _, a := range rest {
		_, name := ring.ParseStoredKey(a)
		out = append(out, name)
	}
	return out
}

func isFunction(commandName string) bool { return commandName[0] == 'f' }
func isDigest(commandName string) bool   { return len(commandName) >= 7 && commandName[:7] == "evalsha" }

// Digest returns the hex SHA-1 digest that identifies a script.
func Digest(text []byte) []byte {
	sum := sha1.Sum(text) //nolint:gosec // the Redis protocol requires SHA-1
	return hex.AppendEncode(nil, sum[:])
}
