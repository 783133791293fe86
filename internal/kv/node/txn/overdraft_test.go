package txn

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOneTransactionAtATimeOverdraws(t *testing.T) {
	var o overdraft
	var started []int
	for i := range 3 {
		o.acquire(func() { started = append(started, i) })
	}
	require.Equal(t, []int{0}, started)
	o.release()
	require.Equal(t, []int{0, 1}, started)
	o.release()
	o.release()
	o.acquire(func() { started = append(started, 3) })
	require.Equal(t, []int{0, 1, 2, 3}, started)
}
