package blocking_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest"
)

// A watch sends its next poll before it has processed the handover. That poll must not wait on the parent.
func TestPollOfAMergedPartitionAlwaysGetsTheHandover(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{})[0]
	nodetest.Split(t, 0, n)
	nodetest.Merge(t, 1, n)
	request := operations.ChangesRequest{Partition: 1, After: operations.FromNow, Wait: time.Second, Bytes: 1 << 20}
	for range 2 {
		spec, args := operations.ChangesArgs(&request)
		reply, err := operations.DecodeChanges([]byte(n.Submit(command.NewCall(spec, args, 2))))
		require.NoError(t, err)
		require.Len(t, reply.Changes, 1)
		require.Equal(t, store.ChangeHandover, reply.Changes[0].Kind)
		request.After = reply.Revision
	}
}
