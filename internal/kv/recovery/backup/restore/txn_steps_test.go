package restore

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheSpoolKeepsEveryStep(t *testing.T) {
	file, err := newScratchFile(t.TempDir())
	require.NoError(t, err)
	defer file.file.Close()
	spool := stepSpool{file: file}
	const transactions = 40_000
	of := func(txn uint64, kind stepKind) step { return step{txn, txn + 1, 2, 3, 4, 5, kind, 6, 7, 8} }
	for _, kind := range []stepKind{stepLock, stepDecide, stepFinish} {
		for txn := range uint64(transactions) {
			require.NoError(t, spool.add(new(of(txn, kind))))
		}
	}
	require.NotZero(t, file.end.Load())
	complete := 0
	require.NoError(t, spool.each(func(s *step) bool { return s.kind != stepDecide }, func(steps []step) {
		if slices.Equal(steps, []step{of(steps[0].txn, stepLock), of(steps[0].txn, stepFinish)}) {
			complete++
		}
	}))
	require.Equal(t, transactions, complete)
}
