//go:build linux

package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWidthChartCountsEveryCaseThatRedisHas(t *testing.T) {
	var rows []widthRow
	for _, ours := range []float64{0.5, 1, 1.25, 4, 40} {
		rows = append(rows, widthRow{Suite: "sets", Mode: pipelined, Ours: ours, Baseline: 1})
	}
	groups := groupRatios(append(rows, widthRow{Suite: "json", Mode: pipelined, Ours: 1}))
	require.Len(t, groups, 2)
	require.Equal(t, []int{2, 1, 0, 1, 0, 1}, groups[1].countByClass())
	require.Contains(t, widthChart(groups, ""), ">2.51</text>")
}
