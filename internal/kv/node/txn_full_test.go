package node

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// inTransaction runs one command as a transaction.
func (s *testNode) inTransaction(args ...string) string {
	tx, c := new(command.Transaction), s.newCall(args...)
	tx.Add(c.Spec, c.Args, 2)
	spec, program := tx.Command(nil)
	return s.submit(command.NewCall(spec, program, 2))
}

func TestAFullNodeRefusesWritesThatAddNothing(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{1, 4} {
		s := startClusterWithStoppedClock(t, 1, partitions)[0]
		s.do("MSET", "a", "1", "b", "1")
		fill(t, s)
		for _, args := range [][]string{
			{"MSETNX", "a", "2", "b", "2"},
			{"SUNIONSTORE", "c", "d"},
			{"RPOPLPUSH", "c", "d"},
			latestScript(`return redis.call('INCR', KEYS[2])`, "a", "b"),
			latestScript(`return redis.call('GET', 'a') and redis.call('SETNX', 'b', 2)`),
			latestScript("#!lua\nreturn redis.call('GET', KEYS[2])", "a", "b"),
		} {
			require.Contains(t, s.do(args...), "-OOM ", "%d partitions: %q", partitions, args)
			require.Contains(t, s.inTransaction(args...), "-OOM ", "%d partitions: %q", partitions, args)
		}
		require.Equal(t, "*1\r\n:2\r\n", s.inTransaction(latestScript(`return redis.call('DEL', 'a', 'b')`)...))
	}
}

func TestScriptsCannotGrowAFullNodeWithoutBound(t *testing.T) {
	t.Parallel()
	const add = `redis.call('SET', KEYS[2], string.rep('x', 100000)) return 1`
	for _, partitions := range []int{1, 4} {
		s := startClusterWithStoppedClock(t, 1, partitions)[0]
		s.do("RPUSH", "a", "job")
		fill(t, s)
		for _, do := range []func(...string) string{s.do, s.inTransaction} {
			for _, script := range []string{`redis.call('DEL', KEYS[1]) ` + add, "#!lua flags=allow-oom\n" + add} {
				var added []string
				for reply := ""; !strings.Contains(reply, "-OOM "); {
					require.Less(t, len(added), 50, "%d partitions: %s", partitions, script)
					added = append(added, "{b}"+strconv.Itoa(len(added)))
					reply = do(latestScript(script, "c", added[len(added)-1])...)
				}
				require.Greater(t, len(added), 10, "a node that is just full runs such scripts, as Redis does")
				require.Contains(t, do(latestScript(`return redis.call('RPUSH', KEYS[2], redis.call('LPOP', KEYS[1]))`, "a", "b")...), "-OOM ")
				require.Equal(t, ":1\r\n", s.do("LLEN", "a"), "the refused script is rolled back")
				deleted := do(latestScript(`return redis.call('DEL', unpack(KEYS))`, append(added, "c")...)...)
				require.Contains(t, deleted, ":"+strconv.Itoa(len(added)-1))
			}
		}
	}
}
