package kvnode

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

func TestCheckFormatStartsNoNode(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	check := func(format int) error {
		cmd := rootCommand()
		cmd.SetArgs([]string{"--dir=" + dir, fmt.Sprintf("--check-format=%d", format)})
		return cmd.Execute()
	}
	require.NoError(t, check(formats.Latest))
	require.ErrorContains(t, check(formats.Latest+1), "log formats up to")
	require.NoDirExists(t, dir)
}
