package bloomfilters_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func run(t testing.TB, c *command.Context, line string) string {
	call := catalogtest.Call(t, line)
	call.Run(c)
	return strings.Join(strings.Fields(string(call.Out.Buf)), " ")
}

// items returns n numbers, each after a space.
func items(from, n int) string {
	var b []byte
	for i := range n {
		b = strconv.AppendInt(append(b, ' '), int64(from+i), 10)
	}
	return string(b)
}

func TestAddingCreatesADefaultFilter(t *testing.T) {
	catalogtest.Script(t,
		"BF.EXISTS k a", ":0", "BF.MEXISTS k a b", "*2 :0 :0", "BF.CARD k", ":0", "BF.INFO k", "-ERR not found",
		"BF.ADD k a", ":1", "BF.ADD k a", ":0", "EXPIRE k 9", ":1", `BF.MADD k a b b ""`, "*4 :0 :1 :0 :1", "TTL k", ":9",
		"BF.EXISTS k b", ":1", `BF.MEXISTS k a c ""`, "*3 :1 :0 :1", "BF.CARD k", ":3", "TYPE k", "+MBbloom--",
		"BF.INFO k", "*10 +Capacity :100 +Size :171 +Number of filters :1 +Number of items inserted :3 +Expansion rate :2",
		"COPY k copy", ":1", "BF.ADD copy c", ":1", "BF.EXISTS k c", ":0",
	)
}

func TestAFullFilterExpandsOrRefusesNewItems(t *testing.T) {
	const full = "-ERR non scaling filter is full"
	catalogtest.Script(t,
		"BF.RESERVE k 0.01 2 expansion 3", "+OK", "BF.MADD k a b a", "*3 :1 :1 :0", "BF.INFO k FILTERS", "*1 :1",
		"BF.INSERT k NOCREATE CAPACITY 50 ITEMS ITEMS", "*1 :1", "BF.INFO k filters", "*1 :2", "BF.INFO k CAPACITY", "*1 :8",
		"BF.RESERVE fixed 0.01 1 NONSCALING", "+OK", "BF.MADD fixed a b a", "*3 :1 "+full+" :0", "BF.ADD fixed b", full,
		"BF.INSERT new NONSCALING EXPANSION 2 ERROR 1e-9 CAPACITY 1 ITEMS a b", "*2 :1 "+full, "BF.INFO new EXPANSION", "*1 $-1",
	)
	for reserve, capacity := range map[string]int{"BF.RESERVE k 1e-9 1 EXPANSION 1": 127, "BF.RESERVE k 1e-9 500 EXPANSION 32768": 500} {
		c := catalogtest.NewContext()
		run(t, c, reserve)
		require.NotContains(t, run(t, c, "BF.MADD k"+items(0, capacity)), "ERR")
		require.Contains(t, run(t, c, "BF.ADD k a"), "cannot grow beyond 64 MiB or 127 sub-filters")
	}
}

func TestRESP3HasBooleansAndMaps(t *testing.T) {
	c := catalogtest.NewContext()
	for _, test := range [][2]string{
		{"BF.INSERT k NONSCALING ITEMS a a", "*2 #t #f "}, {"BF.ADD k b", "#t "}, {"BF.EXISTS k c", "#f "}, {"BF.MEXISTS k a", "*1 #t "},
		{"BF.INFO k ITEMS", "%1 +Number of items inserted :2 "}, {"BF.INFO k EXPANSION", "%1 +Expansion rate _ "},
	} {
		call := catalogtest.Call(t, test[0])
		call.Out.Proto = 3
		call.Run(c)
		require.Equal(t, test[1], strings.ReplaceAll(string(call.Out.Buf), "\r\n", " "))
	}
}

func TestErrorsAndKnownItemsChangeNothing(t *testing.T) {
	c := catalogtest.NewContext()
	run(t, c, "SET s v")
	run(t, c, "BF.ADD f a")
	revision := c.Store.Revision()
	for want, lines := range map[string][]string{
		":0":                   {"BF.ADD f a"},
		"-WRONGTYPE":           {"BF.ADD s a", "BF.EXISTS s a", "BF.MEXISTS s a", "BF.CARD s", "BF.INFO s", "BF.RESERVE s 0.1 1", "GET f"},
		"-ERR item exists":     {"BF.RESERVE f 0.1 1"},
		"-ERR not found":       {"BF.INSERT k CAPACITY 5 NOCREATE ITEMS a"},
		"bad error rate":       {"BF.RESERVE k 0 1", "BF.RESERVE k 1 1", "BF.RESERVE k nan 1", "BF.INSERT k ERROR 1e-16 ITEMS a"},
		"bad capacity":         {"BF.RESERVE k 0.1 0", "BF.INSERT f CAPACITY ITEMS a"},
		"bad expansion":        {"BF.RESERVE k 0.1 1 EXPANSION -1", "BF.INSERT k EXPANSION 32769 ITEMS a"},
		"cannot expand":        {"BF.RESERVE k 0.1 1 EXPANSION 2 NONSCALING", "BF.RESERVE k 0.1 1 NONSCALING EXPANSION 2"},
		"more than 64 MiB":     {"BF.RESERVE k 0.01 45000000", "BF.INSERT k CAPACITY 9223372036854775807 ITEMS a"},
		"syntax error":         {"BF.RESERVE k 0.1 1 EXPANSION", "BF.INSERT k a b", "BF.INFO f SIZE ITEMS"},
		"number of arguments":  {"BF.INSERT k NOCREATE ITEMS", "BF.INSERT k CAPACITY 5"},
		"use CAPACITY, SIZE":   {"BF.INFO f ERROR"},
		"Use DUMP and RESTORE": {"BF.SCANDUMP f 0", "BF.LOADCHUNK f 1 x"},
	} {
		for _, line := range lines {
			require.Contains(t, catalogtest.Run(t, c, strings.Fields(line)...), want, line)
			require.Equal(t, revision, c.Store.Revision(), line)
		}
	}
}
