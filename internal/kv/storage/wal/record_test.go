package wal

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRecordIsValidOnlyInItsOwnSegment checks that neither stale bytes in a recycled segment nor a record that a client
// embedded in a value can be mistaken for a record.
func TestRecordIsValidOnlyInItsOwnSegment(t *testing.T) {
	r := Record{Type: TypeEntry, Partition: 3, Term: 4, Index: 5, Last: true}
	b, _ := endRecord(append(beginRecord(nil), "payload"...), 0, seed(7, 1), &r)
	valid := func(salt, segment uint64) bool {
		var got Record
		_, _, ok := decodeRecord(b, seed(salt, segment), &got)
		return ok
	}
	require.True(t, valid(7, 1))
	require.False(t, valid(7, 2), "in another segment")
	require.False(t, valid(8, 1), "in another log")
}
