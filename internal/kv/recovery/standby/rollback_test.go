package standby_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// The primary writes as many keys in the same term as before, so that indexes, terms and revisions all match.
func TestStandbyDoesNotFollowARolledBackPrimary(t *testing.T) {
	t.Parallel()
	for name, location := range map[string]cluster.BackupLocation{"direct": {}, "bucket": newBucket(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			east, follow := newSite(t, 1, location).createPrimary(1), cluster.Follow{Location: location}
			if location.URL == "" {
				follow = east.direct()
			}
			west := newSite(t, 1, location).createStandby(follow)
			west.act(cluster.ActionWait, 0)
			startAndWrite := func(prefix string, count int) {
				east.start()
				for i := range count {
					fixture.WaitFor(t, "a write", func() bool { return east.do("SET", fmt.Sprint(prefix, i), "1") == "+OK\r\n" })
				}
			}
			east.stop()
			volume := &east.nodes[0].Options.FS
			snapshot := (*volume).(*crashfs.FS).Kill()
			startAndWrite("old", 5)
			west.act(cluster.ActionWait, 0)
			west.stop()
			east.stop()
			*volume = snapshot
			startAndWrite("new", 5)
			west.start()
			west.awaitReason(cluster.StandbyDiverged)
			require.Equal(t, ":5\r\n", west.read("DBSIZE"))
		})
	}
}
