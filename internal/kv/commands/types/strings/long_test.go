package strings_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

var edits = []string{"SETBIT k 777 1", "SETRANGE k 100 text", "BITFIELD k INCRBY u8 61 1 INCRBY i64 8000 1", "APPEND k text"}

// edit executes a command as a script does, so that it can be rolled back.
func edit(t testing.TB, c *command.Context, args [][]byte, r *command.Reply) {
	r.Reset()
	c.Store.Begin()
	if err := catalog.Commands.Apply(c, args, r); err != nil || r.IsError() {
		t.Fatal(err, string(r.Buf))
	}
	c.Store.Commit()
}

func TestEditsDoNotCopyALongString(t *testing.T) {
	const length = 16 << 20
	c, r := catalogtest.NewContext(), new(command.Reply)
	c.Store.Set([]byte("k"), make([]byte, length), 0)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 5000 {
		for _, line := range edits {
			edit(t, c, catalogtest.Args(line), r)
		}
	}
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(4*length), "one copy for growth, and the commands' own allocations")
	require.Equal(t, fmt.Sprint(":", length+4*5000), catalogtest.Run(t, c, "STRLEN", "k"))
}

func BenchmarkEdits(b *testing.B) {
	for _, line := range edits {
		args := catalogtest.Args(line)
		for _, length := range []int{1 << 10, 16 << 20} {
			b.Run(fmt.Sprintf("%s/%d", args[0], length), func(b *testing.B) {
				c, r := catalogtest.NewContext(), new(command.Reply)
				value := make([]byte, length)
				c.Store.Set(args[1], value, 0)
				catalogtest.Measure(b, func(i int) {
					if i%(length/16) == length/16-1 { // undo the growth
						c.Store.Set(args[1], value, 0)
					}
					r.Reset()
					_ = catalog.Commands.Apply(c, args, r) // the command exists
				})
			})
		}
	}
}
