package tiering_test

import (
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const volumeBytes = 48 << 20

// startOnSmallVolume returns a node, its volume, and the number of values that its files can hold.
func startOnSmallVolume(t *testing.T, policy string) (_ *nodetest.Node, _ *crashfs.FS, values int) {
	t.Parallel()
	fs := crashfs.New()
	fs.SetSize(volumeBytes)
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.FS, n.Options.EvictionPolicy, n.Options.Log.SegmentBytes = fs, policy, 2<<20
	}})[0]
	return n, fs, int(status(t, n).Tier.FileLimit / valueBytes)
}

func TestCacheThatOutrunsTheCleanerRefusesNoWrite(t *testing.T) {
	n, _, values := startOnSmallVolume(t, "allkeys-random") // leaves live values in every file
	setStrings(t, n, 2*values, 0)
	require.Greater(t, status(t, n).Tier.ColdBytes, uint64(values*valueBytes/2))
}

func TestCacheKeepsItsColdKeysWhileNoFileCanBeDeleted(t *testing.T) {
	n, _, values := startOnSmallVolume(t, "allkeys-lru")
	setStrings(t, n, values*3/4, 0)
	n.Node.ViewStore(func(st *store.Store) { t.Cleanup(st.Tiering.HoldFiles().Close) }) // as a backup does
	each(t, n, values*3/4, func(i int) []string { return []string{"SET", key(values + i), value(i, 0)} }, nil)
	require.Greater(t, status(t, n).Tier.ColdBytes, uint64(values*valueBytes/2))
}

func TestFullVolumeCountsTheColdData(t *testing.T) {
	n, fs, values := startOnSmallVolume(t, "")
	setStrings(t, n, values/2, 0)
	tier := status(t, n).Tier
	fs.SetSize(volumeBytes - int64(tier.FileLimit-tier.FileBytes) - 2*memoryLimit) // takes the snapshots' space
	var reply string
	fixture.WaitFor(t, "a refusal", func() bool {
		reply = n.Do("SET", "k", "v")
		return reply != ok
	})
	advice := regexp.MustCompile(`^-DISKFULL .* of the (\d+)\.\d MiB of data`).FindStringSubmatch(reply)
	require.NotNil(t, advice, reply)
	stored, err := strconv.Atoi(advice[1])
	require.NoError(t, err)
	require.InDelta(t, values/2*valueBytes>>20, stored, 1)
}
