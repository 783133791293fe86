package ring

import (
	"errors"
	"strings"
)

// Databases is the number of databases. They are numbered from 0.
const Databases = 16

// Layout determines which databases are single-partition ("whole"), with all their keys in one slot. The keys of any
// other database are spread over all slots. A cluster's layout never changes.
type Layout string

// The layouts.
const (
	Spread Layout = ""      // database 0 is spread; all others are single-partition
	Whole  Layout = "Whole" // all databases are single-partition
)

// IsKnown reports whether this version supports the layout.
func (l Layout) IsKnown() bool { return l == Spread || l == Whole }

// String returns the layout's user-facing name.
func (l Layout) String() string {
	if l == Spread {
		return "Spread"
	}
	return string(l)
}

// Set parses a layout's user-facing name. It implements flag.Value.
func (l *Layout) Set(text string) error {
	for _, known := range []Layout{Spread, Whole} {
		if strings.EqualFold(text, known.String()) {
			*l = known
			return nil
		}
	}
	return errors.New("must be Spread or Whole")
}

// Type returns the type name shown in a flag's help.
func (l *Layout) Type() string { return "string" }

// IsWhole reports whether a database is single-partition.
func (l Layout) IsWhole(database int) bool { return database > 0 || l == Whole }

// databasePrefix and the database number are prepended to the keys of single-partition databases, so that code that
// handles keys need not know about databases. Keys of a spread database are stored without a prefix. The prefix is
// unlikely to occur in a key by accident.
const mark = "\x00\x9d\xe1kv\x07"

// AppendStoredKey appends the stored name of a database's key to dst.
func (l Layout) Stored(dst []byte, database int, key []byte) []byte {
	if l.IsWhole(database) {
		dst = append(append(dst, mark...), byte(database))
	}
	return append(dst, key...)
}

// DefaultDatabaseSlot returns the slot that stores the keys of database 0 whose names hash to the given slot.
func (l Layout) Home(slot uint16) uint16 {
	if l == Whole {
		return home(0)
	}
	return slot
}

// Anchor returns the stored name that represents a database: the prefixed empty key, even if the database is spread. It
// maps to the slot that holds all keys of a single-partition database.
func Anchor(database int) []byte { return append([]byte(mark), byte(database)) }

// ParseStoredKey splits a stored key into its database and its name in that database.
func Named(stored []byte) (database int, key []byte) {
	if !IsMarked(stored) {
		return 0, stored
	}
	return int(stored[len(mark)]), stored[len(mark)+1:]
}

// Prefix returns the database prefix of a stored key, which is the same for all keys of a database.
func Prefix(stored []byte) []byte {
	_, name := Named(stored)
	return stored[:len(stored)-len(name)]
}

// Database returns the database of a stored key.
func Database(stored []byte) int {
	if !IsMarked(stored) {
		return 0
	}
	return int(stored[len(mark)])
}

// HasDatabasePrefix reports whether a name starts with the prefix of single-partition databases. Clients must not use
// such names as keys.
func IsMarked(name []byte) bool {
	return len(name) > len(mark) && name[0] == mark[0] && string(name[:len(mark)]) == mark
}

// IsWhole reports whether a stored key belongs to a single-partition database.
func IsWhole(stored []byte) bool { return IsMarked(stored) }

// databaseSlot returns the slot that holds all keys of a single-partition database.
func home(database int) uint16 { return uint16(database % Databases * (Slots / Databases)) }

// wholePartitionTag takes the place of the database number in a WholePartitionKey.
const everything = 0xff

// WholePartitionKey returns the pseudo-key that represents all keys of the partition that owns slot, after the given
// number of splits of that partition.
func Everything(slot uint16, splits int) []byte {
	return append([]byte(mark), everything, byte(slot>>8), byte(slot), byte(splits))
}

// SplitsOf returns the number of splits encoded in a WholePartitionKey.
func SplitsOf(name []byte) int { return int(name[len(mark)+3]) }

// IsWholePartitionKey reports whether name was returned by WholePartitionKey.
func IsEverything(name []byte) bool {
	return len(name) == len(mark)+4 && name[len(mark)] == everything && IsMarked(name)
}
