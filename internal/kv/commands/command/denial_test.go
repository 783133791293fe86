package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDenialsHaveAFixedEncodingAndABoundedSize(t *testing.T) {
	var denials Denials
	first := Denial{Reason: "key", Command: "set", Object: "k"}
	denials.Add(first)
	require.Equal(t, "\x03\x03key\x03set\x01k", string(denials), "nodes of other versions decode it")

	for range 1000 {
		denials.Add(Denial{Reason: "key", Command: "set", Object: strings.Repeat("k", 1<<20)})
		denials.Merge(denials)
	}
	require.Less(t, len(denials), 2*maxDenialsBytes)
	require.Equal(t, first, denials.Decode()[0])

	truncated := denials[:len(denials)-1]
	require.Empty(t, truncated.Decode())
}
