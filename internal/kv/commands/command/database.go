package command

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Clients use key names that are local to their database, whereas commands see stored names, which encode the database
// (see ring.Layout.AppendStoredKey). QualifyKeys converts to stored names, and Reply.Key converts back.

// QualifyKeys rewrites the keys in args, in place, to their stored names in the given database. The new names are appended to
// buf, which is returned. A non-empty errMsg is the error reply.
func (s *Spec) QualifyKeys(layout ring.Layout, database int, args [][]byte, buf []byte) (_ []byte, errMsg string) {
	if layout == ring.Spread && database == 0 && s.OtherDatabase == nil && !anyMarked(args) {
		return buf, ""
	}
	n := 0
	for i := range s.KeySpecs {
		first, last, step := s.KeySpecs[i].Find(args)
		for j := first; j <= last; j += step {
			if ring.HasDatabasePrefix(args[j]) {
				return buf, ErrReservedPrefix
			}
			in := database
			if n++; n == 2 && s.OtherDatabase != nil {
				if other, ok := s.OtherDatabase(args); ok {
					in = other
				}
			}
			from := len(buf)
			if buf = layout.AppendPrefix(buf, in, args[j]); len(buf) > from {
				buf = append(buf, args[j]...)
				args[j] = buf[from:len(buf):len(buf)]
			}
		}
	}
	return buf, ""
}

func anyMarked(args [][]byte) bool {
	for _, a := range args {
		if ring.HasDatabasePrefix(a) {
			return true
		}
	}
	return false
}

// DatabaseArg parses a database index. On failure it writes an error reply and returns false. If arg is not a 32-bit
// integer, the error is invalid, or the standard one if invalid is empty.
func DatabaseArg(arg []byte, invalid string, r *Reply) (database int, ok bool) {
	n, isInt := ParseInt(arg)
	isInt32 := isInt && n >= math.MinInt32 && n <= math.MaxInt32
	switch {
	case !isInt32 && invalid != "":
		r.Error(invalid)
	case !isInt:
		r.Error(ErrNotInteger)
	case !isInt32:
		r.Error("ERR value is out of range, value must between -2147483648 and 2147483647")
	case n < 0 || n >= ring.Databases:
		r.Error("ERR DB index is out of range")
	default:
		return int(n), true
	}
	return 0, false
}

// A DatabaseWide command operates on the partition's share of database 0, unless it is wrapped as
//
//	RINGKV.INSIDE anchor command [argument ...]
//
// where the anchor key identifies a single-partition database; see ring.Anchor.
var (
	inDatabaseReadSpec  = inDatabaseSpec("ringkv.inside", ReadOnly)
	inDatabaseWriteSpec = inDatabaseSpec("ringkv.insidewrite", Write)
)

func inDatabaseSpec(name string, flags Flags) *Spec {
	return &Spec{
		Name: name, Arity: -3, Format: formats.Databases,
		Flags: flags | Internal | DatabaseWide, Scope: Key, KeySpecs: OneKey(KeyRW),
		Run: runInDatabase,
	}
}

func isDatabaseWrapper(s *Spec) bool { return s.Flags&(DatabaseWide|Internal) == DatabaseWide|Internal }

// InDatabase wraps a DatabaseWide command so that it runs in the given single-partition database.
func InDatabase(database int, spec *Spec, args [][]byte) (*Spec, [][]byte) {
	inside := inDatabaseReadSpec
	if spec.IsWrite() {
		inside = inDatabaseWriteSpec
	}
	return inside, append([][]byte{[]byte(inside.Name), ring.Anchor(database)}, args...)
}

// ClientCommand returns the command as the client sent it, undoing the rewrites of QualifyKeys, InDatabase and Move.
func ClientCommand(spec *Spec, args [][]byte) (*Spec, [][]byte) {
	if isDatabaseWrapper(spec) {
		return spec.table.Executable(args[2:]), args[2:]
	}
	if spec.ClientArgs != nil {
		args = spec.ClientArgs(args)
		asked := spec.table.Lookup(args[0])
		if asked != nil && len(args) > 1 && asked.Subcommand(args[1]) != nil {
			asked = asked.Subcommand(args[1])
		}
		return asked, args
	}
	return spec, unqualifyKeys(args)
}

// unqualifyKeys returns args with stored key names converted to their database-local names.
func unqualifyKeys(args [][]byte) [][]byte {
	if !anyMarked(args) {
		return args
	}
	plain := make([][]byte, len(args))
	for i, a := range args {
		_, plain[i] = ring.ParseStoredKey(a)
	}
	return plain
}

// runInDatabase implements RINGKV.INSIDE anchor command [argument ...]. Executable has already validated the nested
// command.
func runInDatabase(c *Context, args [][]byte, r *Reply) {
	database, whole := c.Database, c.SinglePartition
	c.Database, c.SinglePartition = ring.Database(args[1]), true
	spec := c.Table.Executable(args[2:])
	if pattern, ok := spec.KeyPattern(args[2:]); ok {
		c.HasKeysMatching(spec, pattern) // a workspace has to load them
	}
	c.Execute(spec, args[2:], r)
	c.Database, c.SinglePartition = database, whole
}

// moveSpec is RINGKV.MOVE source destination. Both arguments are stored key names.
var moveSpec = &Spec{
	Name: "ringkv.move", Arity: 3, Format: formats.Databases,
	Flags: Write | Internal, Scope: Key, KeySpecs: SourceAndDestination(KeyRW|KeyAccess|KeyDelete, KeyOW|KeyInsert),
	Run: func(c *Context, args [][]byte, r *Reply) {
		if !c.Head(args[1]).Exists() || c.Head(args[2]).Exists() {
			r.Int(0)
			return
		}
		c.Store.Rename(args[1], args[2])
		r.Int(1)
	},
	ClientArgs: func(args [][]byte) [][]byte {
		database, name := ring.ParseStoredKey(args[2])
		return [][]byte{[]byte("move"), name, strconv.AppendInt(nil, int64(database), 10)}
	},
}

// SwapDatabases parses the arguments of a client's SWAPDB. On failure it writes an error reply.
func SwapDatabases(args [][]byte, r *Reply) (databases [2]int, ok bool) {
	for i, which := range []string{"first", "second"} {
		if databases[i], ok = DatabaseArg(args[1+i], "ERR invalid "+which+" DB index", r); !ok {
			break
		}
	}
	return databases, ok
}

// ErrNestedSwap is the reply to a SWAPDB that has not been converted to an internal command.
const ErrNestedSwap = "ERR SWAPDB cannot be part of a transaction or a script"

// Move returns the command that moves a key from one database into another.
func Move(layout ring.Layout, key []byte, from, to int) (*Spec, [][]byte) {
	return moveSpec, [][]byte{[]byte(moveSpec.Name), layout.AppendStoredKey(nil, from, key), layout.AppendStoredKey(nil, to, key)}
}

// DatabaseCommands lists the internal commands that implement multiple databases and logged reads.
var DatabaseCommands = []*Spec{inDatabaseReadSpec, inDatabaseWriteSpec, moveSpec, loggedQuickReadSpec, loggedAnyReadSpec}
