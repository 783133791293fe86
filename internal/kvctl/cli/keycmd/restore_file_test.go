package keycmd

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRestoreOfADirectoryNamesTheRightCommand(t *testing.T) {
	_, _, err := openRereadable(t.TempDir(), nil)
	require.ErrorContains(t, err, "run kvctl local --restore")
}
