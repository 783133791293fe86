package store

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// lateAwaiter runs every job at once, but reports some of them as unfinished.
type lateAwaiter struct {
	isLate func(limit time.Duration) bool
}

func (lateAwaiter) Await(job func(), givesUp func() bool) bool {
	job()
	return !givesUp()
}

func (a lateAwaiter) AwaitFor(job func(), limit time.Duration) bool {
	job()
	return !a.isLate(limit)
}

// applyInAttempts runs a write as a replica would, and returns how many waits under the lock it has given up.
func applyInAttempts(t *testing.T, s *Store, write func(*Store)) (timeouts int) {
	for l := new(Loads); ; require.NoError(t, l.Fetch()) {
		s.BeginAttempt(l, 0)
		l.Try(func() { write(s) })
		if s.EndAttempt() {
			return l.timeouts
		}
	}
}

func TestWriteIsUndoneIfItWaitsTooLongUnderTheLock(t *testing.T) {
	for _, operation := range []string{"read", "spill"} {
		t.Run(operation, func(t *testing.T) {
			warm, cold := spilledPair(t)
			v := cold.Tiering.tier.Volume
			spills, last := 0, "read"
			v.loadLimit = 16 << 10
			v.MaySpill = func(int64) bool {
				spills++
				last = "spill"
				return true
			}
			v.Awaiter = lateAwaiter{func(limit time.Duration) bool {
				isSlow := last == operation && spills > 1 // after some leaves have been spilled
				last = "read"
				return isSlow && limit < time.Second
			}}
			require.Equal(t, 2, applyInAttempts(t, cold, thinOut), "the third attempt waits for long enough")
			thinOut(warm)
			_, files := writeLocal(t, cold) // drops the files without stubs
			defer files.Close()
			require.Equal(t, warm.Hash(), cold.Hash())
		})
	}
}

func TestGivingUpLosesNoValue(t *testing.T) {
	_, s := spilledPair(t)
	isStalled := true
	s.Tiering.tier.Awaiter = lateAwaiter{}
	s.Tiering.GiveUpWhen(func() bool { return isStalled })
	var readers Readers
	var value []byte
	read := func(view *Store) {
		it, _ := view.Get([]byte("key299"))
		value = it.Value
	}
	l := readers.Try(s, 0, nil, 1, read)
	require.ErrorIs(t, l.TryFetch(), ErrStalled)
	require.True(t, l.Missed())

	frozen, release := s.Freeze()
	defer release()
	readFrozen := func() (err error) {
		defer CatchFailure(&err)
		read(frozen)
		return nil
	}
	require.ErrorIs(t, readFrozen(), ErrStalled)
	require.NoError(t, s.Tiering.Failure())

	isStalled = false
	require.NoError(t, l.TryFetch())
	require.False(t, readers.Try(s, 0, l, 1, read).Missed())
	require.Len(t, value, 299)
	require.NoError(t, readFrozen())
}
