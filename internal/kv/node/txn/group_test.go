package txn

import (
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"
)

func TestAGroupDoesNotRetainACallThatHasLeft(t *testing.T) {
	g := &commitGroup{members: []*member{{txn: new(txn)}}}
	left := weak.Make(g.remove(0).txn)
	runtime.GC()
	require.Nil(t, left.Value(), "its replies are no longer charged to the budget")
	require.Len(t, g.finished, 1)
}
