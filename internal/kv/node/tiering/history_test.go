package tiering_test

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// readAt returns the response to a historical read.
func readAt(t *testing.T, n *nodetest.Node, at cluster.Millis, path string) string {
	url := "http://" + n.Options.HTTPAddress + "/v1/past/" + time.UnixMilli(int64(at)).UTC().Format(time.RFC3339Nano) + path
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	response, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return string(body)
}

func TestKeysAreReadFromABackupLargerThanMemory(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: withBackups(t, true)})[0]
	const count, name = 2 * memoryLimit / valueBytes, "cold"
	setStrings(t, n, count, 0)
	each(t, n, 20, collections[1].add, nil)
	c := enableBackups(t, 1, n)
	taken := c.backUp(name).Taken
	fixture.WaitFor(t, "a time after the backup", func() bool { return cluster.MillisOf(time.Now()) > taken })
	require.Equal(t, ":4000\r\n", n.Do("SETRANGE", key(7), "0", value(7, 1)))
	later := cluster.MillisOf(time.Now()) + 1
	c.await("the archived log", name, func(b cluster.Backup) bool { return b.RestorableTo >= later })

	spill(t, n)
	for version, at := range []cluster.Millis{taken, later} {
		require.Equal(t, value(7, version), readAt(t, n, at, "/keys/"+key(7)))
		require.Equal(t, value(count-1, 0), readAt(t, n, at, "/keys/"+key(count-1)))
		require.Greater(t, len(readAt(t, n, at, "/elements/list")), 20*valueBytes)
	}
	require.Less(t, n.Node.Budget().UsedFor(budget.Backups), int64(memoryLimit), "the partition is on the volume")
}
