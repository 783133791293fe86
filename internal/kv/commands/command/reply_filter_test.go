package command_test

import (
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

func TestRepliesThatArriveTogetherStayWithinTheBudget(t *testing.T) {
	for _, line := range []string{"GET s", "GETEX s", "HGETALL h", "XRANGE x - +"} {
		lines := append(slices.Repeat([]string{line}, 6), "INCR n")
		reply := applyCall(t, storeWithLargeValues(t), callOfTransaction(t, lines...))
		b := fullNodeBudget()
		var readers []func(io.Reader) ([]byte, error)
		for range 16 {
			readers = append(readers, readerOf(t, chargedTo(b, callOfTransaction(t, lines...)), len(reply)))
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for i, read := range readers {
			got, err := read(strings.NewReader(reply))
			require.NoError(t, err)
			require.Equal(t, i < 2, string(got) == reply, "%s: two replies fit", line)
			elements, _ := command.Elements(got)
			require.Equal(t, ":1\r\n", string(elements[6]))
		}
		runtime.ReadMemStats(&after)
		require.Less(t, int64(after.TotalAlloc-before.TotalAlloc), 2*b.Capacity(), line)
		require.Zero(t, b.Used())
	}
}

func TestAFilteredReplyKeepsShortElementsAndPops(t *testing.T) {
	lines := []string{"GET s", "GETEX s", "LPOP l 1", "GET none", "INCR h", "HKEYS h", "KEYS none", "XINFO GROUPS x"}
	reply := applyCall(t, storeWithLargeValues(t), callOfTransaction(t, lines...))
	b := fullNodeBudget()
	b.Add(budget.Backlog, 2*b.Capacity())
	filter := func(stream string, size int) ([]byte, error) {
		return readerOf(t, chargedTo(b, callOfTransaction(t, lines...)), size)(iotest.HalfReader(strings.NewReader(stream)))
	}
	filtered, err := filter(reply, len(reply))
	require.NoError(t, err)
	got, _ := command.Elements(filtered)
	want, _ := command.Elements([]byte(reply))
	require.Regexp(t, "^-OOM", string(got[0]))
	require.Equal(t, "-"+command.ErrReplyDiscarded+"\r\n", string(got[1]))
	require.Equal(t, want[2:], got[2:])

	refusal := "-ERR " + strings.Repeat("x", 1<<20) + "\r\n"
	filtered, err = filter(refusal, len(refusal))
	require.NoError(t, err)
	require.Equal(t, refusal, string(filtered))

	for _, broken := range []string{"", reply[:100], reply[:len(reply)-1], "*8\r\n\r\n", "*8\r\n$x\r\n", "*8\r\n_\r\n_\r\n$2000000000\r\n"} {
		_, err = filter(broken, len(reply))
		require.Error(t, err, "%.30q", broken)
	}
	require.Equal(t, 2*b.Capacity(), b.Used())
}
