package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/replica"
)

func TestChildSnapshotsWaitForQuietOrLongLog(t *testing.T) {
	const calm = int64(splitQuietPeriod)
	var b newChildren
	b.add(new(replica.Replica), 0)
	b.add(new(replica.Replica), calm/2)
	require.Empty(t, b.take(calm, false))
	b.markBusy(2 * calm)
	require.Empty(t, b.take(3*calm-1, false))
	require.Len(t, b.take(3*calm, false), 2)

	b.add(new(replica.Replica), 4*calm)
	require.Len(t, b.take(4*calm, true), 1)
}
