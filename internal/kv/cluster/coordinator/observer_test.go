package coordinator

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/tasks"
)

type slowNode struct {
	cluster.Admin
	delay time.Duration
}

func (n slowNode) Status(ctx context.Context) (*cluster.NodeStatus, error) {
	return &cluster.NodeStatus{}, tasks.Sleep(ctx, n.delay)
}

func TestFrozenNodeDelaysOnlyOnePass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delays := make(chan time.Duration, 1)
		o := New(Config{Dial: func(MemberSlot) cluster.Admin { return slowNode{delay: <-delays} }}).observer
		for _, step := range []struct {
			delay, took time.Duration
			isUp        bool
		}{
			{time.Hour, 2 * time.Second, false},
			{time.Hour, 200 * time.Millisecond, false},
			{time.Second, 200 * time.Millisecond, false},
			{time.Second, time.Second, true}, // a slow node does not stay down
		} {
			delays <- step.delay
			start := time.Now()
			require.Equal(t, step.isUp, o.observe(t.Context(), []MemberSlot{{Name: "n"}})["n"].Status != nil)
			require.Equal(t, step.took, time.Since(start))
			time.Sleep(time.Second)
		}
	})
}
