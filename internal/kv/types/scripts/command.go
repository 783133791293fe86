package scripts

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // it names scripts, as clients do
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/lua"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// The internal command that runs a script or a function:
//
//	RINGKV.RUN asked refusal rights name text numkeys [anchor] [key ...] [arg ...]
//
// asked is the client's command, such as evalsha, with the mark of its dialect. refusal is the error that commands get which
// need memory; empty: there is enough. Limits may precede it.
// rights are those of the user, see Rights; empty: all. name is the digest of the
// script, or the name of a function. text is that of the script; empty: the partition has it. The anchor
// is there in whole databases, and counted among the keys.
const (
	askedAt = 1 + iota
	refusalAt
	rightsAt
	nameAt
	textAt
	countAt
	fixedArgs
)

// Asker is who asks for a script to run.
type Asker struct {
	Database int
	// Databases says which databases are whole.
	Databases ring.Layout
	// Rights are the user's; nil: all.
	Rights []byte
	// InTransaction: it is one command of a transaction.
	InTransaction bool
	// AsWrite: a script goes the way of writes unless it says itself that it only reads.
	AsWrite bool
	// OnlyReads tells of a function whether it says that it does not write.
	OnlyReads func(function string) bool
	// Texts are the scripts that the server knows.
	Texts *Texts
	// Format is the batch format that the cluster allows. It selects the dialect of Lua.
	Format int
	// Limits hold from format 5 on.
	Limits Limits
}

// Command returns the internal command for one that runs a script. The keys have their stored names already.
func Command(spec *command.Spec, args [][]byte, by *Asker) (*command.Spec, [][]byte) {
	name, text, before := args[1], []byte(nil), false
	switch asked := spec.Name; {
	case isFunction(asked):
	case isDigest(asked):
		name = bytes.ToLower(name)
		text = by.Texts.find(name)
		before = text != nil
	default:
		text = name
		name = Digest(text)
		before = by.Texts.keep(name, text)
		if len(text) == 0 {
			text = empty
		}
	}
	run, dialect := runName, dialectFor(by.Format)
	switch {
	case spec.Flags&command.ReadOnly != 0, onlyReads(dialect, text),
		isFunction(spec.Name) && by.OnlyReads != nil && by.OnlyReads(string(name)):
		run = readName
	// The first time it is a write: then the partition has the text, too, for who comes by another node.
	case before && !by.InTransaction && !by.AsWrite && surelyReads(spec.Table(), dialect, text):
		run = readName
	}
	if by.InTransaction && len(text) > 0 {
		name = nil // see keep
	}
	out := make([][]byte, fixedArgs, len(args)+fixedArgs)
	out[0], out[askedAt], out[rightsAt] = []byte(run), mark(spec.Name, dialect), by.Rights
	out[refusalAt], out[nameAt], out[textAt], out[countAt] = by.Limits.encode(dialect), name, text, args[2]
	if n, ok := command.ParseInt(args[2]); ok && n >= 0 && n <= int64(len(args)-3) && by.Databases.IsWhole(by.Database) {
		out[countAt] = strconv.AppendInt(nil, n+1, 10)
		out = append(out, ring.Anchor(by.Database))
	}
	return spec.Table().Lookup(out[0]), append(out, args[3:]...)
}

// Runs tells whether a command runs a script, for which Command is.
func Runs(spec *command.Spec) bool { return spec.Group == "scripting" && spec.HasKeys() }

// onlyReads tells whether a script says that it does not write.
func onlyReads(d lua.Dialect, text []byte) bool {
	if !bytes.HasPrefix(text, []byte("#!")) {
		return false
	}
	p, err := programs.script(d, text)
	return err == nil && p.Flags()&lua.NoWrites != 0
}

// surelyReads tells whether all commands that a script may call are known, and only read their keys.
func surelyReads(table *command.Table, d lua.Dialect, text []byte) bool {
	p, err := programs.script(d, text)
	if err != nil {
		return false
	}
	names, known := p.Commands()
	return known && !slices.ContainsFunc(names, func(name string) bool {
		spec := table.Lookup([]byte(name))
		return spec == nil || spec.Scope == command.Connection || spec.IsWrite() || !spec.HasKeys()
	})
}

// reachesOut tells whether a script may need keys that it does not name, and that lie in other partitions.
func reachesOut(run *command.Spec, args [][]byte) bool {
	if rest := args[fixedArgs:]; len(rest) > 0 && ring.IsMarked(rest[0]) {
		p, err := programs.script(dialectOf(args), args[textAt])
		return err == nil && leavesDatabase(run.Table(), p) // the whole database is in this one
	}
	return usesUndeclaredKeys(run, args)
}

// usesUndeclaredKeys reports whether a script may use keys outside KEYS. It returns false only if the script's text proves
// that it does not; a function, or a script whose text the call does not carry, may.
func usesUndeclaredKeys(run *command.Spec, args [][]byte) bool {
	p, err := programs.script(dialectOf(args), args[textAt])
	if len(args[textAt]) == 0 || err == nil && leavesDatabase(run.Table(), p) {
		return true
	}
	return err == nil && !p.Keeps(func(name string, areKeys []bool) bool {
		spec := run.Table().Lookup([]byte(name))
		switch {
		case spec == nil:
			return true // it is refused
		case spec.Scope == command.Connection && len(spec.Subcommands) == 0:
			return spec.Name != "select"
		case len(spec.KeySpecs) == 1 && spec.FirstKey == 1 && spec.LastKey == 1 && spec.Name != "move":
			return len(areKeys) > 0 && areKeys[0]
		}
		return spec.HasKeys() && !spec.Reaching && !slices.Contains(areKeys, false)
	})
}

// asked returns the arguments that the client has sent.
func asked(args [][]byte) [][]byte {
	first := args[nameAt]
	name, _ := askedFor(args)
	if !isFunction(string(name)) && !isDigest(string(name)) {
		first = args[textAt]
	}
	out := [][]byte{name, first, args[countAt]}
	rest := args[fixedArgs:]
	if len(rest) > 0 && ring.IsMarked(rest[0]) {
		n, _ := command.ParseInt(args[countAt])
		out[2], rest = strconv.AppendInt(nil, n-1, 10), rest[1:]
	}
	for _, a := range rest {
		_, name := ring.Named(a)
		out = append(out, name)
	}
	return out
}

func isFunction(asked string) bool { return asked[0] == 'f' }
func isDigest(asked string) bool   { return len(asked) >= 7 && asked[:7] == "evalsha" }

// Digest returns the name of a script.
func Digest(text []byte) []byte {
	sum := sha1.Sum(text) //nolint:gosec // see above
	return hex.AppendEncode(nil, sum[:])
}
