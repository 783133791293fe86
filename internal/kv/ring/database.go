package ring

import (
	"errors"
	"strings"
)

// Databases is how many there are, numbered from 0.
const Databases = 16

// Layout says which databases are whole: all keys of such a one lie in one slot. Those of any other are spread over all
// slots. It is fixed for the life of a cluster.
type Layout string

// The layouts.
const (
	Spread Layout = ""      // database 0 is spread, all others are whole
	Whole  Layout = "Whole" // all databases are whole
)

// IsKnown tells whether this build knows the layout.
func (l Layout) IsKnown() bool { return l == Spread || l == Whole }

// String returns what people call the layout.
func (l Layout) String() string {
	if l == Spread {
		return "Spread"
	}
	return string(l)
}

// Set takes what a person calls the layout, as the value of a flag.
func (l *Layout) Set(text string) error {
	for _, known := range []Layout{Spread, Whole} {
		if strings.EqualFold(text, known.String()) {
			*l = known
			return nil
		}
	}
	return errors.New("must be Spread or Whole")
}

// Type is that of the value of a flag.
func (l *Layout) Type() string { return "string" }

// IsWhole tells whether a database is whole.
func (l Layout) IsWhole(database int) bool { return database > 0 || l == Whole }

// A key of a spread database is stored under its own name. That of a whole one has this before it, and the
// number of the database, so that all that is about keys knows nothing of databases. No key has such a name by
// accident.
const mark = "\x00\x9d\xe1kv\x07"

// Stored appends the name under which a key of a database is stored.
func (l Layout) Stored(dst []byte, database int, key []byte) []byte {
	if l.IsWhole(database) {
		dst = append(append(dst, mark...), byte(database))
	}
	return append(dst, key...)
}

// Home returns the slot where the keys of database 0 lie whose own names have a slot.
func (l Layout) Home(slot uint16) uint16 {
	if l == Whole {
		return home(0)
	}
	return slot
}

// Anchor returns the name that stands for a database: that of an empty key, marked for a spread one, too. It lies where
// all keys of a whole one do.
func Anchor(database int) []byte { return append([]byte(mark), byte(database)) }

// Named returns the database of a stored key, and the key's name there.
func Named(stored []byte) (database int, key []byte) {
	if !IsMarked(stored) {
		return 0, stored
	}
	return int(stored[len(mark)]), stored[len(mark)+1:]
}

// Prefix returns what stands before a key's name where it is stored: the same for all keys of a database.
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

// IsMarked tells whether a name begins as those do that keys of whole databases are stored under.
// No client may name a key so.
func IsMarked(name []byte) bool {
	return len(name) > len(mark) && name[0] == mark[0] && string(name[:len(mark)]) == mark
}

// IsWhole tells whether a stored name is that of a key in a whole database: all keys of such a one lie in one slot.
func IsWhole(stored []byte) bool { return IsMarked(stored) }

// home returns the slot in which all keys of a whole database lie.
func home(database int) uint16 { return uint16(database % Databases * (Slots / Databases)) }

// everything stands where others have the number of a database.
const everything = 0xff

// Everything returns the name that stands for all that the partition of a slot has, if it was split so often.
func Everything(slot uint16, splits int) []byte {
	return append([]byte(mark), everything, byte(slot>>8), byte(slot), byte(splits))
}

// SplitsOf returns how often the partition was split that a name of Everything is about.
func SplitsOf(name []byte) int { return int(name[len(mark)+3]) }

// IsEverything tells whether a name is one of Everything.
func IsEverything(name []byte) bool {
	return len(name) == len(mark)+4 && name[len(mark)] == everything && IsMarked(name)
}
