package session

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPrefixesEndAtSeparators(t *testing.T) {
	keys := []string{"cart:1:items", "cart:1:sum", "cart:2:items", "cart:x", "plain"}
	require.Equal(t, []string{"cart:"}, prefixesOf(keys, ""))
	require.Equal(t, []string{"cart:1:", "cart:2:"}, prefixesOf(keys[:4], "cart:"))
	require.Empty(t, prefixesOf([]string{"plain"}, "pl"))
}
