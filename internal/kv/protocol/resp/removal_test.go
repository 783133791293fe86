package resp

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestRemovedNodeEndsShardSubscriptions(t *testing.T) {
	const notification = "*3\r\n$12\r\nsunsubscribe\r\n$1\r\na\r\n:0\r\n"
	for name, test := range map[string]struct {
		isLeaving     bool
		setting, want string
	}{
		"removal":    {true, "", notification},
		"restart":    {false, "", ""},
		"turned off": {true, "no", ""},
	} {
		t.Run(name, func(t *testing.T) {
			backend, cluster := newFakeBackend(), threeNodes()
			cluster.Topology().IsLeaving = test.isLeaving
			s, address := startServer(t, backend, Options{Cluster: cluster})
			plain, clustered := dial(t, address), dial(t, serveCluster(t, s, command.ListenerInternal, nil))
			if test.setting != "" {
				plain.do("CONFIG SET cluster-shard-unsubscribe "+test.setting, "+OK\r\n")
			}
			s.refreshChoices()
			backend.storeMu.Lock()
			backend.store = store.New(0) // the replicas have moved away
			backend.storeMu.Unlock()

			wanted := map[*client]string{plain: "", clustered: test.want}
			for c := range wanted {
				c.do("SSUBSCRIBE a", "*3\r\n$10\r\nssubscribe\r\n$1\r\na\r\n:1\r\n")
			}
			require.NoError(t, s.Shutdown(t.Context()))
			for c, want := range wanted {
				rest, err := io.ReadAll(c.in)
				require.NoError(t, err)
				require.Equal(t, want, string(rest))
			}
		})
	}
}
