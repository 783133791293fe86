package session

import (
	"context"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// failingOnce is a cluster whose only node fails the first request for its status.
type failingOnce struct {
	target.Target
	err error
}

func (f *failingOnce) Observe(context.Context) (*target.Observation, error) {
	o := targettest.Observe(1, 1, 1)
	if f.err != nil {
		o.Nodes[0].Status, o.Nodes[0].Err = nil, f.err
		f.err = nil
	}
	return o, nil
}

func TestOnlyNodesThatTimeOutAreAskedAgain(t *testing.T) {
	for failure, isAskedAgain := range map[error]bool{context.DeadlineExceeded: true, syscall.ECONNREFUSED: false} {
		o, err := observeSlowNodes(t.Context(), &failingOnce{err: failure})
		require.NoError(t, err)
		require.Equal(t, isAskedAgain, o.Nodes[0].Up(), failure)
	}
}
