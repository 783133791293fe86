package vfs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShrinkSparesFilesWithAnotherName(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(name, []byte("0123456789"), 0o600))
	require.True(t, OS{}.Shrink(name, 4))
	require.False(t, OS{}.Shrink(name, 6), "Remove frees the rest")
	require.NoError(t, os.Link(name, name+".copy"))
	require.False(t, OS{}.Shrink(name, 4))
	left, err := os.ReadFile(name + ".copy")
	require.NoError(t, err)
	require.Equal(t, "012345", string(left))
}
