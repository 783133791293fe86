package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/seeds"
)

func TestPipelinedPopsReplyAsTheyDoOneByOne(t *testing.T) {
	onEveryPath(t, func(t *testing.T, n *nodetest.Node) {
		random := seeds.Rand(t)
		kinds := []string{
			"RPUSH A N N", "LPUSH B N N N", "LPUSH A N", "BLPOP A 0.001", "BRPOP B A 0.001", "BLMOVE A B LEFT RIGHT 0.001", "LPOP B",
			"BLMPOP 0.001 2 A B LEFT COUNT 2", "ZADD Z N N", "BZPOPMIN Z 0.001", "BZPOPMAX A 0.001", "INCR I", "LLEN A",
		}
		var commands [][]string
		for i := range 300 {
			keys := strings.NewReplacer(" A", " {q}a", " B", " "+[]string{"{q}b", "{q}b", keyB}[random.IntN(3)], " Z", " {q}z", " I", " {q}i",
				" N", fmt.Sprint(" ", i))
			commands = append(commands, strings.Fields(keys.Replace(kinds[random.IntN(len(kinds))])))
		}
		c := dial(t, n)
		var want []string
		for _, args := range commands {
			want = append(want, c.do(args...))
		}
		c.do("FLUSHALL")
		require.Equal(t, want, c.pipeline(commands...))
	})
}

func TestPipelinedPopDoesNotOvertakeABlockedClient(t *testing.T) {
	onEveryPath(t, func(t *testing.T, n *nodetest.Node) {
		c, blocked := dial(t, n, "RPUSH {q}ready 1"), dial(t, n)
		served := make(chan string)
		go func() { served <- blocked.do("BLPOP", "{q}jobs", "0") }()
		isBlocked := func() bool { return strings.Contains(c.do("INFO", "clients"), "blocked_clients:1") }
		require.Eventually(t, isBlocked, nodetest.Timeout, time.Millisecond)
		replies := c.pipeline([]string{"BLPOP", "{q}ready", "0"}, []string{"RPUSH", "{q}jobs", "job"}, []string{"BLPOP", "{q}jobs", "0.01"})
		require.Equal(t, "(nil)", replies[2])
		require.Contains(t, <-served, `"job"`)
	})
}

func TestPipelinedPopsDeliverMoreThanTheMemoryBudget(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) { n.Options.MemoryLimit = 16 * mib }})[0]
	c := dial(t, n)
	c.do("RPUSH", "q", strings.Repeat("x", mib))
	pop := []string{"BRPOPLPUSH", "q", "q", "1"}
	for _, reply := range c.pipeline(slices.Repeat([][]string{pop}, 64)...) {
		require.Greater(t, len(reply), mib, "%.100s", reply)
	}
}
