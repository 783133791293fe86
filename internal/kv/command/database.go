package command

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Clients use key names that are local to their database, whereas commands see stored names, which encode the database
// (see ring.Layout.AppendStoredKey). QualifyKeys converts to stored names, and Reply.Key converts back.

const errMarked = "ERR a key cannot begin with these bytes: ringkv marks keys of whole databases with them"

// Enter rewrites the keys in args, in place, to their stored names in the given database. The new names are appended to
// buf, which is returned. A non-empty errMsg is the error reply.
func (s *Spec) Enter(layout ring.Layout, database int, args [][]byte, room []byte) (_ []byte, problem string) {
	if !layout.IsWhole(database) && s.OtherDatabase == nil && !anyMarked(args) {
		return room, ""
	}
	n := 0
	for i := range s.KeySpecs {
		first, last, step := s.KeySpecs[i].Find(args)
		for j := first; j <= last; j += step {
			if ring.IsMarked(args[j]) {
				return room, errMarked
			}
			in := database
			if n++; n == 2 && s.OtherDatabase != nil {
				if other, ok := s.OtherDatabase(args); ok {
					in = other
				}
			}
			if layout.IsWhole(in) {
				from := len(room)
				room = layout.Stored(room, in, args[j])
				args[j] = room[from:len(room):len(room)]
			}
		}
	}
	return room, ""
}

func anyMarked(args [][]byte) bool {
	for _, a := range args {
		if ring.IsMarked(a) {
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
	insideReading = insideSpec("ringkv.inside", ReadOnly|Heavy)
	insideWriting = insideSpec("ringkv.insidewrite", Write)
)

func insideSpec(name string, flags Flags) *Spec {
	return &Spec{
		Name: name, Arity: -3, Format: formats.Databases,
		Flags: flags | Internal | WholeDatabase, Scope: Key, KeySpecs: OneKey(KeyRW),
		Run: runInside,
	}
}

func isInside(s *Spec) bool { return s.Flags&(WholeDatabase|Internal) == WholeDatabase|Internal }

// InDatabase wraps a DatabaseWide command so that it runs in the given single-partition database.
func InDatabase(database int, spec *Spec, args [][]byte) (*Spec, [][]byte) {
	inside := insideReading
	if spec.IsWrite() {
		inside = insideWriting
	}
	return inside, append([][]byte{[]byte(inside.Name), ring.Anchor(database)}, args...)
}

// Asked returns the command as the client sent it, undoing the rewrites of QualifyKeys, InDatabase and Move.
func Asked(spec *Spec, args [][]byte) (*Spec, [][]byte) {
	if isInside(spec) {
		return spec.table.Executable(args[2:]), args[2:]
	}
	if spec == moving {
		database, name := ring.Named(args[2])
		return spec.table.byName["move"], [][]byte{[]byte("move"), name, strconv.AppendInt(nil, int64(database), 10)}
	}
	if spec.Asked != nil {
		args = spec.Asked(args)
		asked := spec.table.Lookup(args[0])
		if asked != nil && len(args) > 1 && asked.Subcommand(args[1]) != nil {
			asked = asked.Subcommand(args[1])
		}
		return asked, args
	}
	return spec, plainNames(args)
}

// plainNames returns args with stored key names converted to their database-local names.
func plainNames(args [][]byte) [][]byte {
	if !anyMarked(args) {
		return args
	}
	plain := make([][]byte, len(args))
	for i, a := range args {
		_, plain[i] = ring.Named(a)
	}
	return plain
}

// runInside implements RINGKV.INSIDE anchor command [argument ...]. Executable has already validated the nested
// command.
func runInside(c *Context, args [][]byte, r *Reply) {
	database, whole := c.Database, c.Whole
	c.Database, c.Whole = ring.Database(args[1]), true
	c.Execute(c.Table.Executable(args[2:]), args[2:], r)
	c.Database, c.Whole = database, whole
}

// moving is RINGKV.MOVE source destination. Both arguments are stored key names.
var moving = &Spec{
	Name: "ringkv.move", Arity: 3, Format: formats.Databases,
	Flags: Write | Internal, Scope: Key, KeySpecs: SourceAndDestination(KeyRW|KeyAccess|KeyDelete, KeyOW|KeyInsert),
	Run: func(c *Context, args [][]byte, r *Reply) {
		if !c.Item(args[1]).Exists() || c.Item(args[2]).Exists() {
			r.Int(0)
			return
		}
		c.Store.Rename(args[1], args[2])
		r.Int(1)
	},
}

// Move returns the command that moves a key from one database into another.
func Move(layout ring.Layout, key []byte, from, to int) (*Spec, [][]byte) {
	return moving, [][]byte{[]byte(moving.Name), layout.Stored(nil, from, key), layout.Stored(nil, to, key)}
}

// Databases lists the internal commands that implement multiple databases and logged reads.
var Databases = []*Spec{insideReading, insideWriting, moving, amongSpec, amongAnySpec}
