package kvnode

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

func TestAcceptGracePeriodAppliesOnlyInKubernetes(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
	require.Positive(t, (&flags{bind: "0.0.0.0"}).acceptGracePeriod())
	require.Positive(t, (&flags{bind: "10.244.1.7"}).acceptGracePeriod())
	for _, bind := range []string{"127.0.0.1", "::1", "localhost"} {
		require.Zero(t, (&flags{bind: bind}).acceptGracePeriod(), "a local cluster stops promptly on Ctrl-C")
	}
	require.NoError(t, os.Unsetenv("KUBERNETES_SERVICE_HOST"))
	require.Zero(t, (&flags{bind: "0.0.0.0"}).acceptGracePeriod())
}

func TestNodeWaitsForVolumeLock(t *testing.T) {
	name := filepath.Join(t.TempDir(), "LOCK")
	open := func() (io.Closer, error) { return vfs.OS{}.Lock(name) }
	before, err := open()
	require.NoError(t, err)
	_, err = retryWhileLocked(t.Context(), 0, open)
	require.ErrorContains(t, err, "another process is using")
	after, err := retryWhileLocked(t.Context(), 10*time.Second, func() (io.Closer, error) {
		lock, err := open()
		if err != nil {
			require.NoError(t, before.Close()) // the previous process exits after the first attempt
		}
		return lock, err
	})
	require.NoError(t, err)
	require.NoError(t, after.Close())
}
