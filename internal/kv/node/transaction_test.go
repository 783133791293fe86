package node

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// call runs a command on the node and returns its reply.
func (s *testNode) call(spec *command.Spec, args [][]byte) string {
	c := command.NewCall(spec, args, 2)
	s.node.Submit([]*command.Call{c})
	return string(c.Wait())
}

// watch runs WATCH on the keys and returns their tokens.
func (s *testNode) watch(keys ...string) []command.Watched {
	args := [][]byte{[]byte("ringkv.watch")}
	for _, k := range keys {
		args = append(args, []byte(k))
	}
	reply := s.call(catalog.Commands.Lookup(args[0]), args)
	tokens, ok := command.Tokens([]byte(reply), len(keys))
	require.True(s.t, ok, "%v: %s", keys, reply)
	var out []command.Watched
	for i, k := range keys {
		out = append(out, command.Watched{Key: []byte(k), Token: tokens[i]})
	}
	return out
}

// exec executes space-separated command lines as a transaction.
func (s *testNode) exec(watched []command.Watched, lines ...string) string {
	tx := new(command.Transaction)
	for _, line := range lines {
		var args [][]byte
		for _, w := range strings.Fields(line) {
			args = append(args, []byte(w))
		}
		tx.Add(catalog.Commands.Lookup(args[0]), args, 2)
	}
	return s.call(tx.Command(watched))
}

func parseBulkInt(t *testing.T, reply string) int {
	_, value, _ := strings.Cut(strings.TrimSuffix(reply, "\r\n"), "\r\n")
	n, err := strconv.Atoi(value)
	require.NoError(t, err, "%q", reply)
	return n
}

// leaderChurn transfers leaderships continuously until end is called.
type leaderChurn struct {
	start time.Time
	n     atomic.Int64 // number of transfers started
	end   func()
}

// shouldContinue reports whether the test should keep running: for a few seconds, and until at least one transfer has
// started.
func (c *leaderChurn) shouldContinue() bool {
	d := time.Since(c.start)
	return d < 4*time.Second || c.n.Load() == 0 && d < testTimeout
}

func startLeaderChurn(nodes []*testNode, partitions uint32) *leaderChurn {
	end, done := make(chan struct{}), make(chan struct{})
	h := &leaderChurn{start: time.Now(), end: func() { close(end); <-done }}
	go func() {
		defer close(done)
		for {
			for _, s := range nodes {
				for p := range partitions {
					select {
					case <-end:
						return
					case <-time.After(30 * time.Millisecond):
					}
					r, shard := s.node.replica(p), s.node.replicas.shardOf(p)
					shard.do(func() {
						if r.TransferToBestVoter() {
							h.n.Add(1)
							shard.touch(r)
						}
					})
				}
			}
		}
	}()
	return h
}

// Clients on all nodes transfer amounts between two accounts, increment a counter with compare-and-swap, and read,
// while leaders change. The only uncertainty allowed is whether an unacknowledged transaction was applied.
func TestTransactionsAreAtomicWhileLeadersChange(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 2, 3)
	changes := startLeaderChurn(nodes, 2)
	const total = 1000
	require.Equal(t, "*2\r\n+OK\r\n+OK\r\n", nodes[0].exec(nil, fmt.Sprintf("SET {x}a %d", total), "SET {x}b 0"))

	var counted, unknown, stopped, readCount atomic.Int64
	var clients sync.WaitGroup
	shouldContinue := func() bool {
		return changes.shouldContinue() || (counted.Load() == 0 || stopped.Load() == 0) && time.Since(changes.start) < testTimeout
	}
	for i := range 9 {
		s := nodes[i%3]
		rng := rand.New(rand.NewPCG(uint64(i), 7))
		clients.Go(func() {
			for shouldContinue() {
				n := rng.IntN(10)
				reply := s.exec(nil, fmt.Sprintf("DECRBY {x}a %d", n), fmt.Sprintf("INCRBY {x}b %d", n))
				if !strings.HasPrefix(reply, "*2\r\n:") && !strings.HasPrefix(reply, "-UNKNOWNRESULT") {
					t.Errorf("transfer: %q", reply)
				}
			}
		})
		clients.Go(func() {
			for shouldContinue() {
				reply := s.exec(nil, "GET {x}a", "GET {x}b")
				parts, ok := command.Elements([]byte(reply))
				if !ok || len(parts) != 2 {
					t.Errorf("look: %q", reply)
					return
				}
				if sum := parseBulkInt(t, string(parts[0])) + parseBulkInt(t, string(parts[1])); sum != total {
					t.Errorf("wrong total balance %d: %q", sum, reply)
				}
				readCount.Add(1)
			}
		})
		clients.Go(func() {
			for shouldContinue() {
				w := s.watch("{x}n")
				next := 1
				if reply := s.do("GET", "{x}n"); reply != "$-1\r\n" {
					next = parseBulkInt(t, reply) + 1
				}
				switch reply := s.exec(w, fmt.Sprintf("SET {x}n %d", next)); {
				case reply == "*1\r\n+OK\r\n":
					counted.Add(1)
				case reply == "*-1\r\n":
					stopped.Add(1)
				case strings.HasPrefix(reply, "-UNKNOWNRESULT"):
					unknown.Add(1)
				default:
					t.Errorf("count: %q", reply)
				}
			}
		})
	}
	clients.Wait()
	changes.end()
	n := int64(parseBulkInt(t, nodes[1].do("GET", "{x}n")))
	t.Logf("%d committed, %d aborted by WATCH, %d unknown, %d reads, %d leader changes",
		counted.Load(), stopped.Load(), unknown.Load(), readCount.Load(), changes.n.Load())
	require.GreaterOrEqual(t, n, counted.Load(), "no increment is lost")
	require.LessOrEqual(t, n, counted.Load()+unknown.Load(), "no increment is applied twice")
	require.Positive(t, counted.Load())
	require.Positive(t, stopped.Load(), "the test needs at least one WATCH conflict")
	require.Positive(t, changes.n.Load(), "the test needs at least one leader change")
}

// WATCH tokens stay valid on a replica that was recovered from a snapshot.
func TestWatchHoldsAcrossASnapshotAndARestart(t *testing.T) {
	t.Parallel()
	nodes := []*testNode{startTestNode(t, "n1"), startTestNode(t, "n2"), startTestNode(t, "n3")}
	m := testMap(nodes, 1, 3)
	m.Settings.CompactionOperations = 40
	publish(t, m, nodes...)
	waitReady(t, nodes...)
	s := nodes[0]
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "v"))
	unchanged, createdAndDeleted := s.watch("k"), s.watch("{k}gone")
	require.Equal(t, "+OK\r\n", s.do("SET", "{k}gone", "v"))
	require.Equal(t, ":1\r\n", s.do("DEL", "{k}gone"))
	for i := range 100 {
		require.Equal(t, "+OK\r\n", s.do("SET", "other", strconv.Itoa(i)))
	}
	for _, s := range nodes {
		require.Eventually(t, func() bool {
			files, err := s.fs.List(filepath.Join(s.dir, snapshotDir))
			return err == nil && len(files) == 1 && strings.HasSuffix(files[0], ".snap")
		}, testTimeout, 20*time.Millisecond, "a snapshot on each node")
	}
	for _, s := range nodes {
		s.stop()
	}
	for _, s := range nodes {
		s.start()
	}
	waitReady(t, nodes...)
	require.Equal(t, "*-1\r\n", nodes[1].exec(createdAndDeleted, "SET {k}x y"))
	require.Equal(t, "*1\r\n+OK\r\n", nodes[2].exec(unchanged, "SET {k}x y"))
	require.Equal(t, bulk("y"), nodes[0].do("GET", "{k}x"))
}
