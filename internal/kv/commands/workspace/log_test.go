package workspace

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Nothing else can run a script or a transaction that combines the values of several partitions.
func TestWorkspacesSupportEveryCommandOfClients(t *testing.T) {
	for id := range catalog.Commands.NumSpecs() {
		spec := catalog.Commands.ByID(id)
		switch {
		case spec.Run == nil || spec.Flags&command.Internal != 0 || spec.Flags&command.PubSub != 0:
		case spec.Name == "swapdb": // servers and scripts translate it
		default:
			require.True(t, isBroadcast(spec) || isSupported(spec, nil), spec.FullName)
		}
	}
}
