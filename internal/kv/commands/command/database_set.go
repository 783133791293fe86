package command

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// DatabaseSet is a set of databases, with one bit for each.
type DatabaseSet uint16

// AllDatabases contains every database.
const AllDatabases DatabaseSet = 1<<ring.Databases - 1

// Has reports whether the set contains a database.
func (d DatabaseSet) Has(database int) bool { return d&(1<<database) != 0 }

// With returns the set with a database added. The number of a database that does not exist is ignored.
func (d DatabaseSet) With(database int) DatabaseSet { return d | 1<<database }

// UsesDatabases reports whether a client's command, sent in the current database, uses one of the given databases. If an argument
// names that database, at is its index. An invalid database number is ignored, because the command then fails without effect.
//
// Scripts depend on the result, so changing it for an existing command requires a new batch format.
func (s *Spec) UsesDatabases(databases DatabaseSet, current int, args [][]byte) (uses bool, at int) {
	if databases == 0 {
		return false, 0
	}
	switch s.FullName {
	case "flushall":
		return true, 0
	case "select", "swapdb":
		at = findDatabase(databases, args, 1)
		return at > 0, at
	case "move":
		if at = findDatabase(databases, args, 2); at > 0 {
			return true, at
		}
	}
	if s.OtherDatabase != nil {
		if other, ok := s.OtherDatabase(args); ok && databases.Has(other) {
			return true, 0
		}
	}
	return databases.Has(current) && s.usesCurrentDatabase() || current == 0 && s.mayReadStoredNames(args), 0
}

// findDatabase returns the index of the first argument that names one of the databases. It returns 0 if there is none, or if an
// argument from index first on is not a database number.
func findDatabase(databases DatabaseSet, args [][]byte, first int) (at int) {
	for i := first; i < len(args); i++ {
		database, ok := DatabaseArg(args[i], "", new(Reply))
		if !ok {
			return 0
		}
		if at == 0 && databases.Has(database) {
			at = i
		}
	}
	return at
}

func (s *Spec) usesCurrentDatabase() bool {
	switch s.Group {
	case "pubsub":
		return false
	case "scripting":
		return s.HasKeys() || s.Flags&Write != 0
	}
	return s.HasKeys() || s.Flags&(Write|ReadOnly) != 0 || s.Category&CategoryKeyspace != 0 || s.Group == "generic" && s.Name == "help"
}

// mayReadStoredNames reports whether a command has a key pattern, as in SORT BY, that can expand to the stored name of a key in
// another database. Only a pattern in database 0 can, because the other databases prefix their patterns.
func (s *Spec) mayReadStoredNames(args [][]byte) bool {
	return slices.ContainsFunc(s.KeySpecs, func(k KeySpec) bool { return k.ReadsPatternKeys != nil && k.ReadsPatternKeys(args) }) &&
		slices.ContainsFunc(args[2:], func(arg []byte) bool {
			start, _, isPattern := bytes.Cut(arg, []byte("*"))
			return isPattern && ring.MayHaveDatabasePrefix(start)
		})
}
