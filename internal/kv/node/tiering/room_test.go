package tiering_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const (
	// roomyLimit is large enough that a large write exceeds what any script may add.
	roomyLimit = 32 << 20
	// largeWrite is more than spilling keeps free.
	largeWrite = roomyLimit * 2 / 5
)

// startFilled returns two nodes that each hold count strings.
func startFilled(t *testing.T, policy string, count int) []*nodetest.Node {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 2, Partitions: 2, Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.MemoryLimit = roomyLimit
		n.Options.EvictionPolicy = policy
	}})
	setStrings(t, nodes[0], count, 0)
	return nodes
}

// exec runs commands in a transaction.
func exec(n *nodetest.Node, commands [][]string) string {
	var tx command.Transaction
	for _, words := range commands {
		c := n.NewCall(words...)
		tx.Add(c.Spec, c.Args, 2)
	}
	spec, args := tx.Command(nil)
	return n.Submit(command.NewCall(spec, args, 2))
}

func TestLargeWriteWaitsUntilEveryReplicaHasSpilledForIt(t *testing.T) {
	a, b := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	grow := []string{"SETRANGE", a, strconv.Itoa(largeWrite - 1), "x"}
	grown := fmt.Sprintf(":%d\r\n", largeWrite)
	const script = "for _, key in ipairs(KEYS) do redis.call('SETRANGE', key, ARGV[1], 'x') end return #KEYS"
	eval := []string{"ringkv.run", "eval/5", "", "", "", script, "4", "{k}1", "{k}2", "{k}3", "{k}4", strconv.Itoa(largeWrite / 4)}
	for name, c := range map[string]struct {
		commands [][]string
		reply    string
	}{
		"command":           {[][]string{grow}, "*1\r\n" + grown},
		"script":            {[][]string{eval}, "*1\r\n:4\r\n"},
		"across partitions": {[][]string{grow, {"SET", b, "v"}}, "*2\r\n" + grown + ok},
	} {
		for _, policy := range []string{"noeviction", "allkeys-lru"} {
			t.Run(name+" with "+policy, func(t *testing.T) {
				nodes := startFilled(t, policy, roomyLimit/valueBytes)
				require.Equal(t, c.reply, exec(nodes[1], c.commands))
				for _, n := range nodes {
					require.Less(t, n.Node.MemoryPeak(), uint64(roomyLimit+roomyLimit/4))
					require.Zero(t, n.Node.Eviction().EvictedKeys())
				}
			})
		}
	}
}

func TestChangeOfLayoutWaitsUntilTheNodesHaveSpilledForIt(t *testing.T) {
	const count = roomyLimit * 3 / 5 / valueBytes // a second copy does not fit beside them
	nodes := startFilled(t, "noeviction", count)
	nodetest.Leader(t, 0, nodes...).ChangeLayout(ring.Whole)
	requireStrings(t, nodes[1], count, 0)
}

// The hand skips all pinned values in one step. The limit is so high that one batch does not count as progress.
func TestSpillerTakesPinnedValuesBeforeItGivesUp(t *testing.T) {
	t.Parallel()
	const limit, length = 224 << 20, 32 << 10
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.MemoryLimit = limit
	}})[0]
	each(t, n, limit/5/length, func(i int) []string { return []string{"SETRANGE", key(i), strconv.Itoa(length), "x"} }, nil)
	t.Cleanup(n.Node.Replicas()[0].State().Snapshot().Release)
	ledger := n.Node.Eviction().Ledger()
	t.Cleanup(ledger.Hold(limit * 4 / 5))
	fixture.WaitFor(t, "the spiller", func() bool { return ledger.Spill().Used < ledger.Spill().Urgent })
}
