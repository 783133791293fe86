package budget

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const mib = 1 << 20

// budgetAtDataLimit returns the 128 MiB budget of a node whose data is at its limit, and a counter of forced GCs.
func budgetAtDataLimit() (*Budget, *atomic.Int32) {
	b, collections := New(768*mib, func() uint64 { return 768 * mib }), new(atomic.Int32)
	b.collect = func() { collections.Add(1) }
	return b, collections
}

func accountWith(t *testing.T, b *Budget, n int64) *Account {
	h := new(Account)
	h.Init(b, Replies)
	require.True(t, h.TryReserve(n))
	return h
}

func waitFor(h *Account, n int64) <-chan error {
	done := make(chan error, 1)
	h.Wait(n, func(err error) { done <- err })
	return done
}

func TestDataAndBudgetFitThePod(t *testing.T) {
	const pod = 1024 * mib
	for _, data := range []uint64{0, 300 * mib, 650 * mib, 768 * mib} {
		capacity := New(pod/4*3, func() uint64 { return data }).Capacity()
		require.GreaterOrEqual(t, capacity, int64(pod/8))
		require.LessOrEqual(t, int64(data)+capacity, int64(pod/8*7))
	}
	require.Zero(t, New(0, nil).Limit())
}

func TestLargeReservationsAreServedInOrderAfterACollection(t *testing.T) {
	b, collections := budgetAtDataLimit()
	first := accountWith(t, b, 100*mib)
	second, third := accountWith(t, b, 0), accountWith(t, b, 0)
	secondDone, thirdDone := waitFor(second, 120*mib), waitFor(third, 20*mib)
	require.Equal(t, 2, b.Waiting(), "the third reservation fits, but must wait behind the second")
	accountWith(t, b, mib).Close() // a small one overtakes

	first.Close()
	require.NoError(t, <-secondDone)
	require.EqualValues(t, 1, collections.Load(), "released memory is reusable only after a garbage collection")
	require.Empty(t, thirdDone)
	second.ReleaseAll()
	require.NoError(t, <-thirdDone)
	third.Close()
	require.Zero(t, b.Used())
	require.Zero(t, b.UsedFor(Replies))
}

func TestRefusals(t *testing.T) {
	b, _ := budgetAtDataLimit()
	var refusal *Refusal
	require.ErrorAs(t, <-waitFor(accountWith(t, b, 0), 129*mib), &refusal)
	require.False(t, refusal.Temporary())

	b.maxWait = time.Millisecond
	accountWith(t, b, 100*mib)
	require.ErrorAs(t, <-waitFor(accountWith(t, b, 0), 50*mib), &refusal)
	require.True(t, refusal.Temporary())
	require.EqualValues(t, 2, b.Refusals())
	require.EqualValues(t, 100*mib, b.Used())
}

func TestWaitingAccountsDoNotDeadlock(t *testing.T) {
	b, _ := budgetAtDataLimit()
	older, younger := accountWith(t, b, 60*mib), accountWith(t, b, 60*mib)
	olderDone := waitFor(older, 60*mib)
	require.ErrorAs(t, <-waitFor(younger, 60*mib), new(*Refusal))
	younger.Close()
	require.NoError(t, <-olderDone)
}

func TestClosedAccountReservesNothing(t *testing.T) {
	b, _ := budgetAtDataLimit()
	other, h := accountWith(t, b, 100*mib), accountWith(t, b, mib)
	done := waitFor(h, 100*mib)
	h.Close()
	require.ErrorIs(t, <-done, ErrClosed)
	h.Force(mib)
	other.Close()
	require.Zero(t, b.Used())
}
