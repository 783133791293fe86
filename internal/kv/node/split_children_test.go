package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

func TestChildSnapshotsWaitForQuietOrLongLog(t *testing.T) {
	const idle = int64(splitQuietPeriod)
	var b newChildren
	b.add(new(replica.Replica), 0)
	b.add(new(replica.Replica), idle/2)
	require.Empty(t, b.take(idle, false))
	b.markBusy(2 * idle)
	require.Empty(t, b.take(3*idle-1, false))
	require.Len(t, b.take(3*idle, false), 2)

	b.add(new(replica.Replica), 4*idle)
	require.Len(t, b.take(4*idle, true), 1)
}
