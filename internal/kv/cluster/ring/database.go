package ring

import (
	"errors"
	"fmt"
	"strings"
)

// Databases is the number of databases. They are numbered from 0.
const Databases = 16

// Layout determines which databases are single-partition ("whole"), with all their keys in one slot. The keys of any
// other database are spread over all slots, and may form key groups; see Grouped. See also LayoutChange.
type Layout string

// The layouts without key groups.
const (
	Spread Layout = ""      // database 0 is spread; all others are single-partition
	Whole  Layout = "Whole" // all databases are single-partition
)

// IsKnown reports whether this version supports the layout.
func (l Layout) IsKnown() bool {
	grouped, err := Grouped(l.KeyGroups()...)
	return l == Whole || err == nil && l == grouped
}

// String returns the layout's user-facing name.
func (l Layout) String() string {
	switch {
	case l == Spread:
		return "Spread"
	case l.HasKeyGroups():
		const maxNamed = 4 // for the sake of events and conditions
		if rules := l.KeyGroups(); len(rules) > maxNamed {
			return fmt.Sprintf("Spread with the key groups %q and %d more", rules[:maxNamed], len(rules)-maxNamed)
		}
		return fmt.Sprintf("Spread with the key groups %q", l.KeyGroups())
	}
	return string(l)
}

// Set parses the name of a layout without key groups. It implements flag.Value.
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
// handles keys need not know about databases. Keys of a spread database are stored without a prefix, unless they are
// in a key group. The prefix is unlikely to occur in a key by accident.
const databasePrefix = "\x00\x9d\xe1kv\x07"

// AppendStoredKey appends the stored name of a database's key to dst.
func (l Layout) AppendStoredKey(dst []byte, database int, key []byte) []byte {
	return append(l.AppendPrefix(dst, database, key), key...)
}

// AppendPrefix appends what precedes a database's key in its stored name, which may be nothing.
func (l Layout) AppendPrefix(dst []byte, database int, key []byte) []byte {
	if l.IsSinglePartition(database) {
		return append(append(dst, databasePrefix...), byte(database))
	}
	if group := l.Group(key); group != nil {
		return appendGroupedPrefix(dst, group)
	}
	return dst
}

// DefaultDatabaseSlot returns the slot that stores the keys of database 0 whose names hash to the given slot, except those in key groups.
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
	switch {
	case !HasDatabasePrefix(stored):
		return 0, stored
	case stored[len(databasePrefix)] == groupedTag && len(stored) >= groupedPrefixBytes:
		return 0, stored[groupedPrefixBytes:]
	}
	return int(stored[len(databasePrefix)]), stored[len(databasePrefix)+1:]
}

// Prefix returns the database prefix of a stored key, which is the same for all keys of a database.
func Prefix(stored []byte) []byte {
	if !IsSinglePartition(stored) {
		return nil
	}
	return stored[:len(databasePrefix)+1]
}

// Database returns the database of a stored key.
func Database(stored []byte) int {
	if !IsSinglePartition(stored) {
		return 0
	}
	return int(stored[len(databasePrefix)])
}

// HasDatabasePrefix reports whether a name starts with the prefix of single-partition databases and key groups. Clients
// must not use such names as keys.
func HasDatabasePrefix(name []byte) bool {
	return len(name) > len(databasePrefix) && name[0] == databasePrefix[0] && string(name[:len(databasePrefix)]) == databasePrefix
}

// MayHaveDatabasePrefix reports whether a name that begins with start can have the prefix of single-partition databases.
func MayHaveDatabasePrefix(start []byte) bool {
	n := min(len(start), len(databasePrefix))
	return string(start[:n]) == databasePrefix[:n]
}

// IsSinglePartition reports whether a stored key belongs to a single-partition database.
func IsSinglePartition(stored []byte) bool {
	return HasDatabasePrefix(stored) && (stored[len(databasePrefix)] != groupedTag || len(stored) < groupedPrefixBytes)
}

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
