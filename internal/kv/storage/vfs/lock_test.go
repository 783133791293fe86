package vfs

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLockErrorExplainsCause checks that the error blames another process only if the lock is held.
func TestLockErrorExplainsCause(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "LOCK")
	lock, err := OS{}.Lock(name)
	require.NoError(t, err)
	_, err = OS{}.Lock(name)
	require.ErrorContains(t, err, "another process is using "+dir)
	require.NoError(t, lock.Close())

	_, err = OS{}.Lock(filepath.Join(dir, "none", "LOCK"))
	require.ErrorContains(t, err, "no such file")
	require.NotContains(t, err.Error(), "another process")
}
