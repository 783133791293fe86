package tiering_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// submit starts commands, separated by commas, as one pipeline.
func submit(n *nodetest.Node, lines string) (calls []*command.Call) {
	client := new(command.Client)
	for line := range strings.SplitSeq(lines, ", ") {
		c := n.NewCall(strings.Fields(line)...)
		c.Client = client
		calls = append(calls, c)
	}
	n.Node.Submit(slices.Clone(calls))
	return calls
}

// block starts a blocking read, and waits until the client is blocked.
func block(t *testing.T, n *nodetest.Node, line string) *command.Call {
	c := submit(n, line)[0]
	fixture.WaitFor(t, "the client to block", c.Client.IsBlocked)
	n.Do("EXISTS", "s") // if the leader has no lease, this read queues behind the poll
	return c
}

func TestBlockedStreamReadGetsARemovedEntryDespiteColdValues(t *testing.T) {
	n := start(t, 1, 1)[0]
	for lines, entry := range map[string]string{
		"XADD s 1-1 f v, DEL s":                                             "$1 v",
		"XADD s 1-1 f v, APPEND cold !, DEL s":                              "$1 v",
		"APPEND cold !, XADD s 1-1 f v, XADD s MAXLEN 1 2-1 f w, DEL s":     "$1 v",
		"EVAL " + addFromCold + " 2 s cold, XADD s MAXLEN 1 2-1 f w, DEL s": "$1 7",
	} {
		require.Equal(t, ok, n.Do("SET", "cold", value(7, 0)))
		reader := block(t, n, "XREAD BLOCK 0 STREAMS s $")
		spill(t, n)
		for _, c := range submit(n, lines) {
			require.NotEqual(t, byte('-'), fixture.Reply(t, c)[0])
		}
		reply := strings.Join(strings.Fields(fixture.Reply(t, reader)), " ")
		require.Equal(t, "*1 *2 $1 s *1 *2 $3 1-1 *2 $1 f "+entry, reply, lines)
	}
	requireEqualReplicas(t, 0, n)
}

// addFromCold adds an entry that is wrong in an attempt that has missed.
const addFromCold = "redis.call('xadd',KEYS[1],'1-1','f',redis.call('getrange',KEYS[2],6,6))"

func TestBlockedStreamReadDoesNotSeeAnEntryThatWaitsForColdValues(t *testing.T) {
	t.Parallel()
	for range 5 {
		if readWhileAnEntryWaits(t) {
			return
		}
	}
	t.Fatal("the pipeline never became one log entry")
}

// readWhileAnEntryWaits checks that no read sees an XADD whose log entry waits for a cold value. It returns false if the leader gave the
// XADD an entry of its own, which does not wait.
func readWhileAnEntryWaits(t *testing.T) bool {
	fs := &blockingFS{FS: crashfs.New()}
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.FS = fs
	}})[0]
	require.Equal(t, ok, n.Do("SET", "cold", value(0, 0)))
	spill(t, n)
	fs.gate.Lock()
	unlock := sync.OnceFunc(fs.gate.Unlock)
	defer unlock()

	patient, expiring := block(t, n, "XREAD BLOCK 0 STREAMS s $"), submit(n, "XREAD BLOCK 300 STREAMS s 0")[0]
	add := submit(n, "XADD s 1-1 f v, APPEND cold !, DEL s")[0]
	seen := fixture.Reply(t, expiring) != "*-1\r\n" || n.Do("XLEN", "s") != ":0\r\n" || patient.IsComplete()
	if seen {
		require.Equal(t, "$3\r\n1-1\r\n", fixture.Reply(t, add), "a read has seen the XADD, so it must not wait for the cold value")
	}
	unlock()
	require.Contains(t, fixture.Reply(t, patient), "1-1")
	return !seen
}
