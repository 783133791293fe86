package node

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestListingsWaitForATransactionThatMayHaveCommitted(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	for line, want := range map[string]string{"KEYS b*": "*1 $1 b", "DBSIZE": ":1"} {
		s.do("DEL", "b")
		finish, c, before := lockKey(t, s, "b"), s.newAtomic(line), s.node.txns.Stats().Calls.Load()
		require.Equal(t, "*0", s.doAtomic("KEYS other*"))
		s.node.Submit([]*command.Call{c})
		fixture.WaitFor(t, "the listing to ask for locks", func() bool { return s.node.txns.Stats().Calls.Load() > before })
		finish()
		require.Equal(t, want, flattenReply(fixture.Reply(t, c)), line)
	}
}

func TestListingsLockOnlyIfAMatchingKeyIsCreatedOrDeleted(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	for _, test := range []struct {
		listing, write, reply string
		locks                 bool
	}{
		{"DBSIZE", "INCR a", ":2", false},
		{"KEYS a", "RENAME {a}x {a}y", "*1 $1 a", false},
		{"DBSIZE", "INCR b", ":3", true},
		{"KEYS a", "DEL a", "*0", true},
		{"KEYS *y", "RENAME {a}x {a}y", "*1 $4 {a}y", true},
		{"DBSIZE", "FLUSHALL", ":0", true},
	} {
		s.do("FLUSHALL")
		s.do("MSET", "a", "1", "{a}x", "1")
		var once sync.Once
		txns := s.newCoordinator(func(req *replica.Request) bool {
			if req.Call.Spec.Name == "ringkv.keyset" && len(req.Call.Args[3]) > 0 { // the keys have been listed
				once.Do(func() { s.do(strings.Fields(test.write)...) })
			}
			return false
		})
		c := s.newAtomic(test.listing)
		txns.Start(c, s.node.clock.Monotonic()+testTimeout.Nanoseconds())
		require.Equal(t, test.reply, flattenReply(fixture.Reply(t, c)), "%+v", test)
		require.Equal(t, test.locks, txns.Stats().Calls.Load() > 0, "%+v", test)
	}
}

func TestListingsSeeARenamedKeyOnce(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 4, 3)
	nodes[0].do("SET", "a", "v")
	var done atomic.Bool
	var readers sync.WaitGroup
	for _, s := range nodes {
		for line, want := range map[string]string{"KEYS *": `^\*1 \$1 [a-d]$`, "DBSIZE": "^:1$"} {
			readers.Go(func() {
				for ok := true; ok && !done.Load(); {
					ok = assert.Regexp(t, want, s.doAtomic(line))
				}
			})
		}
	}
	for i := range 100 {
		assert.Equal(t, "+OK\r\n", nodes[i%3].do("RENAME", string(rune('a'+i%4)), string(rune('a'+(i+1)%4))))
	}
	done.Store(true)
	readers.Wait()
}

func TestAListingTakesNoLocksDuringATransfer(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 2, 1)[0]
	rename, block := s.pauseRename()
	var asked, locks atomic.Int32
	txns := s.newCoordinator(func(req *replica.Request) bool {
		if asked.Add(1); req.IsWrite() {
			locks.Add(1)
		}
		return false
	})
	c := s.newAtomic("KEYS *")
	txns.Start(c, s.node.clock.Monotonic()+testTimeout.Nanoseconds())
	fixture.WaitFor(t, "several attempts", func() bool { return asked.Load() > 10 || locks.Load() > 0 })
	require.Zero(t, locks.Load())
	s.node.router.Route(block)
	require.Equal(t, "+OK\r\n", fixture.Reply(t, rename))
	require.Equal(t, "*1 $1 a", flattenReply(fixture.Reply(t, c)))
}
