package localcluster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSeedsReplaceTheAddressesOnlyIfAllAreNew(t *testing.T) {
	t.Parallel()
	before := []member{{Name: "n1", Peer: "a:1"}, {Name: "n2", Peer: "b:1"}}
	d := &desiredState{Members: before}
	require.False(t, d.followSeeds([]NewNode{{Name: "n1", Address: "a:1"}, {Name: "n2", Address: "replaced:1"}}))
	require.False(t, d.followSeeds([]NewNode{{Name: "n1", Address: "c:1"}}))
	require.Equal(t, []member{{Name: "n1", Peer: "a:1"}, {Name: "n2", Peer: "b:1"}}, d.Members)
	require.True(t, d.followSeeds([]NewNode{{Name: "n2", Address: "d:1"}, {Name: "n1", Address: "c:1"}}))
	require.Equal(t, []member{{Name: "n1", Peer: "c:1"}, {Name: "n2", Peer: "d:1"}}, d.Members)
}
