package ring

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNonDefaultDatabaseMapsToOneSlot(t *testing.T) {
	slots := map[uint16]bool{}
	for database := 1; database < Databases; database++ {
		a, b := Spread.AppendStoredKey(nil, database, []byte("a")), Spread.AppendStoredKey(nil, database, []byte("b{c}"))
		require.Equal(t, Slot(a), Slot(b))
		slots[Slot(a)] = true
		number, key := ParseStoredKey(b)
		require.Equal(t, database, number)
		require.Equal(t, "b{c}", string(key))
	}
	require.Len(t, slots, Databases-1, "each database has its own slot")
}

func TestDatabase0KeysHaveNoPrefix(t *testing.T) {
	for _, key := range []string{"", "\x00", "a", string(databasePrefix)} {
		require.Equal(t, key, string(Spread.AppendStoredKey(nil, 0, []byte(key))))
		number, name := ParseStoredKey([]byte(key))
		require.Zero(t, number)
		require.Equal(t, key, string(name))
	}
}

func TestWholeLayoutMapsDatabase0ToOneSlot(t *testing.T) {
	a, b := Whole.AppendStoredKey(nil, 0, []byte("a")), Whole.AppendStoredKey(nil, 0, []byte("b{c}"))
	require.Equal(t, Slot(a), Slot(b))
	require.Equal(t, Whole.DefaultDatabaseSlot(Slot([]byte("a"))), Slot(a))
	require.Equal(t, Slot(a), Slot(Anchor(0)))
	database, name := ParseStoredKey(b)
	require.Zero(t, database)
	require.Equal(t, "b{c}", string(name))
	require.Equal(t, Slot([]byte("b{c}")), ClientSlot(b), "cluster clients see the standard slot")
	require.Equal(t, Spread.AppendStoredKey(nil, 3, a), Whole.AppendStoredKey(nil, 3, a))
}
