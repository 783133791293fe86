package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// The data of a release, in snapshots and in the log, opens with tiering and a third of the memory that it needs.
func TestRollingUpgradeAndThenTiering(t *testing.T) {
	t.Parallel()
	eachRelease(t, formats.Minimum, upgradeAndThenTiering)
}

func upgradeAndThenTiering(t *testing.T, r release) {
	const limit, valueBytes = 4 << 20, 16 << 10
	const count = limit / valueBytes // of each of three types
	u := startReleased(t, r, func(o *localcluster.Options) { o.CompactionOperations = 100 })
	value := func(i int) string { return strings.Repeat(fmt.Sprintf("%8d", i), valueBytes/8) }
	each := func(f func(i int, name string, do func(args ...string) string)) {
		conn, err := respclient.Dial(t.Context(), u.nodes[0].RESP)
		require.NoError(t, err)
		defer conn.Close()
		for i := range count {
			f(i, fmt.Sprint(i), func(args ...string) string {
				reply, err := conn.Do(t.Context(), args...)
				require.NoError(t, err)
				require.NoError(t, reply.Err())
				return string(reply.Text)
			})
		}
	}
	each(func(i int, name string, do func(...string) string) {
		do("SET", name, value(i))
		do("HSET", "hash", name, value(i))
		do("RPUSH", "list", value(i))
	})
	u.roll(t)

	tiered := filepath.Join(t.TempDir(), "tiered")
	script := fmt.Sprintf("#!/bin/sh\nexec '%s' \"$@\" --tiering --memory-limit %d\n", kvnodePath, limit)
	require.NoError(t, os.WriteFile(tiered, []byte(script), 0o755))
	u.rollTo(t, tiered)
	each(func(i int, name string, do func(...string) string) {
		do("APPEND", name, "!")
		require.Equal(t, value(i)+"!", do("GET", name))
		require.Equal(t, value(i), do("HGET", "hash", name))
		require.Equal(t, value(i), do("LINDEX", "list", name))
	})
	var admins []*admin.Client
	for _, node := range u.nodes {
		a := admin.NewClient(node.Peer)
		t.Cleanup(a.Close)
		admins = append(admins, a)
		require.Eventually(t, func() bool {
			s, err := a.Status(t.Context())
			return err == nil && s.HasTiering() && s.Tier.ColdBytes >= 2*limit && len(s.Problems) == 0
		}, waitTimeout, 20*time.Millisecond, "%s has not spilled", node.Name)
	}
	require.Eventually(t, func() bool { return u.compare(t.Context(), t, admins) }, waitTimeout, 50*time.Millisecond)
}
