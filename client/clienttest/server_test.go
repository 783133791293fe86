package clienttest_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/client/clienttest"
)

func TestServersStartEmptyAndAreIndependent(t *testing.T) {
	one, other := clienttest.NewServer(t).Client(), clienttest.NewServer(t).Client()
	_, err := one.Get(t.Context(), "apple")
	require.ErrorIs(t, err, client.ErrNotFound)
	version, err := one.Put(t.Context(), "apple", []byte("red"), client.TTL(time.Hour))
	require.NoError(t, err)
	item, err := one.Get(t.Context(), "apple")
	require.NoError(t, err)
	require.Equal(t, "red", string(item.Value))
	require.Equal(t, version, item.Version)
	_, err = one.Put(t.Context(), "apple", []byte("green"), client.IfVersion(version+1))
	require.ErrorIs(t, err, client.ErrConditionNotMet)

	keys, err := other.Size(t.Context())
	require.NoError(t, err)
	require.Zero(t, keys)
}

// TestServersLeakNoGoroutines starts many, as the tests of an application do.
func TestServersLeakNoGoroutines(t *testing.T) {
	before := runtime.NumGoroutine()
	for range 10 {
		t.Run("", func(t *testing.T) {
			_, err := clienttest.NewServer(t).Client().Put(t.Context(), "k", nil)
			require.NoError(t, err)
		})
	}
	require.Eventually(t, func() bool { return runtime.NumGoroutine() <= before+2 }, 10*time.Second, 10*time.Millisecond)
}

func BenchmarkNewServer(b *testing.B) {
	for range b.N {
		c := clienttest.NewServer(b).Client()
		if _, err := c.Put(b.Context(), "k", nil); err != nil {
			b.Fatal(err)
		}
	}
}
