package command

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadSetIsKnownOnlyIfComplete(t *testing.T) {
	var sent, received ReadSet
	sent.Reset()
	for _, key := range []string{"a", "", "a", "long key"} {
		sent.add([]byte(key))
	}
	encoded := sent.Encode()
	received.Decode(encoded)
	require.Equal(t, sent, received)
	for length := range encoded {
		received.Decode(encoded[:length])
		require.False(t, received.Known, "truncated to %d bytes", length)
	}
	for i := range maxReadSetBytes / readSetOverhead {
		sent.add([]byte(strconv.Itoa(i)))
	}
	require.False(t, sent.Known)
	require.Nil(t, sent.Encode())
}
