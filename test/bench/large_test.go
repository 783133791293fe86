//go:build linux

package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAppendLineExpandsPlaceholders(t *testing.T) {
	expand := func(line string, i int) string {
		return strings.Join(strings.Fields(string(appendLine(nil, line, "k", i, 100))), " ")
	}
	require.Equal(t, "*3 $4 HGET $1 k $16 0000000000000042", expand("HGET KEY ELEMENT", 42))
	require.Equal(t, "*4 $6 LRANGE $1 k $2 90 $2 99", expand("LRANGE KEY INDEX END", 97), "the range is clamped to the last ten elements")
	require.Equal(t, "*3 $4 SADD $1 k $16 0000000000000142 *3 $4 SREM $1 k $16 0000000000000142", expand("SADD KEY OTHER; SREM KEY OTHER", 42),
		"the added element is removed again")
	require.Equal(t, "SADD and SREM", workloadTitle("SADD KEY OTHER; SREM KEY OTHER"))
	require.Equal(t, "LRANGE of 10", workloadTitle("LRANGE KEY INDEX END"))
}

func TestScoresInOneBatchAreClose(t *testing.T) {
	const n = 100 * elementsPerCommand
	lowest, highest := 1_000_000, 0
	for i := range n {
		score, err := strconv.Atoi(expandLargeWord(nearWord, "", i, n))
		require.NoError(t, err)
		first, err := strconv.Atoi(expandLargeWord(nearWord, "", i/elementsPerCommand*elementsPerCommand, n))
		require.NoError(t, err)
		require.InDelta(t, first, score, 900_000/100)
		lowest, highest = min(lowest, score), max(highest, score)
	}
	require.InDelta(t, 100_000, lowest, 20_000)
	require.InDelta(t, 1_000_000, highest, 20_000)
}
