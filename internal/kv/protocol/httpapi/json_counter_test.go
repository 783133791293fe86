package httpapi

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJSONCounterCountsOnlyArrayElements(t *testing.T) {
	var c jsonCounter
	for _, b := range []byte(`{"a":"[,\",[\\","b":[{"c":1,"d":2},"x,y"],"e":3}`) {
		require.NoError(t, c.count([]byte{b}))
	}
	require.Equal(t, 2, c.elements)
	require.ErrorIs(t, c.count(bytes.Repeat([]byte("["), 101)), errTooDeep)
}
