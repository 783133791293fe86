package ring

import (
	"errors"
	"strings"
)

// Databases is the number of databases. They are numbered from 0.
const Databases = 16

// Layout determines which databases are single-partition ("whole"), with all their keys in one slot. The keys of any
// other database are spread over all slots. See also LayoutChange.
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

// IsSinglePartition reports whether a database is single-partition.
func (l Layout) IsSinglePartition(database int) bool { return database > 0 || l == Whole }

// databasePrefix and the database number are prepended to the keys of single-partition databases, so that code that
// handles keys need not know about databases. Keys of a spread database are stored without a prefix. The prefix is
// unlikely to occur in a key by accident.
const databasePrefix = "\x00\x9d\xe1kv\x07"

// AppendStoredKey appends the stored name of a database's key to dst.
func (l Layout) AppendStoredKey(dst []byte, database int, key []byte) []byte {
	if l.IsSinglePartition(database) {
		dst = append(append(dst, databasePrefix...), byte(database))
	}
	return append(dst, key...)
}

// DefaultDatabaseSlot returns the slot that stores the keys of database 0 whose names hash to the given slot.
func (l Layout) DefaultDatabaseSlot(slot uint16) uint16 {
	if l == Whole {
		return databaseSlot(0)
	}
	return slot
}

// Anchor returns the stored name that represents a database: the prefixed empty key, even if the database is spread. It
// maps to the slot that holds all keys of a single-partition database.
func Anchor(database int) []byte { return append([]byte(databasePrefix), byte(database)) }

// ParseStoredKey splits a stored key into its database and its name in that database.
func ParseStoredKey(stored []byte) (database int, key []byte) {
	if !HasDatabasePrefix(stored) {
		return 0, stored
	}
	return int(stored[len(databasePrefix)]), stored[len(databasePrefix)+1:]
}

// Prefix returns the database prefix of a stored key, which is the same for all keys of a database.
func Prefix(stored []byte) []byte {
	_, name := ParseStoredKey(stored)
	return stored[:len(stored)-len(name)]
}

// Database returns the database of a stored key.
func Database(stored []byte) int {
	if !HasDatabasePrefix(stored) {
		return 0
	}
	return int(stored[len(databasePrefix)])
}

// HasDatabasePrefix reports whether a name starts with the prefix of single-partition databases. Clients must not use
// such names as keys.
func HasDatabasePrefix(name []byte) bool {
	return len(name) > len(databasePrefix) && name[0] == databasePrefix[0] && string(name[:len(databasePrefix)]) == databasePrefix
}

// MayHaveDatabasePrefix reports whether a name that begins with start can have the prefix of single-partition databases.
func MayHaveDatabasePrefix(start []byte) bool {
	n := min(len(start), len(databasePrefix))
	return string(start[:n]) == databasePrefix[:n]
}

// IsSinglePartition reports whether a stored key belongs to a single-partition database.
func IsSinglePartition(stored []byte) bool { return HasDatabasePrefix(stored) }

// databaseSlot returns the slot that holds all keys of a single-partition database.
func databaseSlot(database int) uint16 { return uint16(database % Databases * (Slots / Databases)) }

// wholePartitionTag takes the place of the database number in a WholePartitionKey.
const wholePartitionTag = 0xff

// WholePartitionKey returns the pseudo-key that represents all keys of the partition that owns slot, while it has the given extent.
func WholePartitionKey(slot uint16, e Extent) []byte {
	key := append([]byte(databasePrefix), wholePartitionTag, byte(slot>>8), byte(slot), byte(e))
	if !e.IsHalving() {
		key = append(key, byte(e>>8), byte(e>>16))
	}
	return key
}

// ExtentOf returns the extent in a WholePartitionKey.
func ExtentOf(name []byte) (e Extent) {
	for i, b := range name[len(databasePrefix)+3:] {
		e |= Extent(b) << (8 * i)
	}
	return e
}

// IsWholePartitionKey reports whether name was returned by WholePartitionKey.
func IsWholePartitionKey(name []byte) bool {
	n := len(name) - len(databasePrefix)
	return (n == 4 || n == 6) && name[len(databasePrefix)] == wholePartitionTag && HasDatabasePrefix(name)
}
