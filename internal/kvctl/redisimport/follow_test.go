package redisimport

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/redistest"
)

// startRedis starts a real Redis server.
func startRedis(t *testing.T, flags ...string) *Origin {
	t.Helper()
	o, err := ParseOrigin("redis://"+redistest.Start(t, append(flags, "--enable-debug-command", "yes")...), TLSFiles{})
	require.NoError(t, err)
	return o
}

func runCommands(t *testing.T, conn *respclient.Conn, lines ...string) {
	t.Helper()
	for _, line := range lines {
		_, err := conn.Do(t.Context(), strings.Fields(line)...)
		require.NoError(t, err, line)
	}
}

// allowing completes options so that they allow a full sync.
func allowing(o FollowOptions) FollowOptions {
	o.AllowFullSync, o.Received = func() error { return nil }, io.Discard
	return o
}

// writeRandomly sends n random writes to a small set of keys, so that they interact.
func writeRandomly(t *testing.T, conn *respclient.Conn, random *rand.Rand, n int) {
	for range n {
		a, b := random.IntN(20), random.IntN(20)
		runCommands(t, conn, []string{
			fmt.Sprintf("INCR n%d", a), fmt.Sprintf("RPUSH l%d %d", a, b), fmt.Sprintf("LPOP l%d", a), fmt.Sprintf("HINCRBY h%d f%d 1", a, b),
			fmt.Sprintf("ZINCRBY z%d 1.5 m%d", a, b), fmt.Sprintf("SADD s%d %d", a, b), fmt.Sprintf("SUNIONSTORE u%d s%d s%d", a, a, b),
			fmt.Sprintf("DEL n%d l%d", a, b), fmt.Sprintf("SET e%d x PX 20", a), fmt.Sprintf("PFADD p%d %d", a, b),
		}[random.IntN(10)])
	}
}

// A network that drops packets closes no connection.
func TestSilentStreamCountsAsLagAndIsReplaced(t *testing.T) {
	m := startMigration(t, "CONFIG SET repl-ping-replica-period 3600")
	m.origin.silence = silenceLimits{lag: time.Millisecond, reconnect: time.Hour}
	f := m.follow(t, FollowOptions{})
	require.Eventually(t, func() bool {
		lag, _, err := f.Copy(t.Context())
		return assert.NoError(t, err) && lag > 50*time.Millisecond
	}, time.Minute, time.Millisecond)
	require.NoError(t, f.Close(t.Context()))

	m.origin.silence.reconnect = 10 * time.Millisecond
	defer m.follow(t, FollowOptions{}).Close(t.Context())
	require.Eventually(t, func() bool {
		info, _ := m.origin.info(t.Context())
		return parseInt([]byte(info["sync_partial_ok"])) > 1
	}, time.Minute, 10*time.Millisecond)
}

// Each round kills the replication connection, and resumes from the previous round's checkpoint.
func TestFollowSurvivesDisconnectsAndRestarts(t *testing.T) {
	origin, s := startRedis(t), serve(t, randomFaults(1))
	conn, _, err := origin.connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	random := rand.New(rand.NewPCG(1, 0))
	writeRandomly(t, conn, random, 300)
	for round := range 3 {
		ctx, stop := context.WithCancel(t.Context())
		l := &Loader{Replace: true}
		f, source, err := Follow(ctx, origin, l, s.destination(), allowing(FollowOptions{Cutover: true, IgnoreCutover: true}))
		require.NoError(t, err)
		require.Equal(t, round == 0, source != nil, "only the first round starts a full import")
		if source != nil {
			writeRandomly(t, conn, random, 100)
			require.NoError(t, l.Load(source))
			require.NoError(t, source.Close())
		}
		writeRandomly(t, conn, random, 300)
		runCommands(t, conn, "CLIENT KILL TYPE replica")
		writeRandomly(t, conn, random, 300)
		_, _, err = f.Copy(ctx)
		require.NoError(t, err)
		writeRandomly(t, conn, random, 100)
		compared, err := f.CutOver(ctx, time.Minute)
		require.NoError(t, err)
		require.Greater(t, compared, 20)
		runCommands(t, conn, "CLIENT UNPAUSE", "CONFIG SET min-replicas-to-write 0")
		stop()
		_ = f.Close(ctx) // fails because ctx is canceled
	}
	l := new(Loader)
	again := serve(t, nil)
	require.NoError(t, l.Open(t.Context(), again.options()))
	require.NoError(t, l.Load(Scan(t.Context(), origin)))
	require.NoError(t, l.Close())
	for _, key := range strings.Fields(s.do("KEYS " + KeyPrefix + "*")) {
		s.do("DEL " + key)
	}
	require.EventuallyWithT(t, func(c *assert.CollectT) { // keys may expire between the two reads
		assert.Equal(c, content(t, again.c), content(t, s.c))
	}, 10*time.Second, 20*time.Millisecond)
}
