package merges

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCopiesWaitForTheStandbyOnlyWithMaxLoss(t *testing.T) {
	confirmed, limited := int64(0), true
	w := window{confirmed: func() (int64, bool) { return confirmed, limited }}
	w.add(10, windowBytes/2)
	require.False(t, w.isFull())
	w.add(20, windowBytes/2)
	require.True(t, w.isFull())
	confirmed = 15
	require.False(t, w.isFull())
	w.add(30, windowBytes)
	limited = false
	require.False(t, w.isFull())
}
