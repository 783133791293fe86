//go:build linux

package main

import (
	"fmt"
	"math"
	"strings"

	"github.com/ringkv/ringkv/internal/kvctl/svg"
)

// The layout of the ratio chart, in SVG units.
const (
	chartWidth = 1000
	chartLeft  = 400 // left edge of the plot
	chartRight = 930
	chartTop   = 70
	rowHeight  = 40
	barHeight  = 18
)

// The colors of bars where ringkv is faster and slower.
const (
	goodColor = "#3f8f5f"
	badColor  = "#c8553d"
)

// chartedGroups names the groups in the chart of ratios.
var chartedGroups = map[string]string{"rf1": "One node", "rf3": "Three nodes"}

// isCharted selects the headline rows: throughput with 50 connections on the standard port.
func (c *comparison) isCharted() bool {
	return chartedGroups[c.Group] != "" && c.Unit == "/s" && strings.Contains(c.Work, " 50 connections") &&
		!strings.Contains(c.Work, "cluster port")
}

// ratioChart draws a bar for each headline row, on a logarithmic scale, with a line for the range of the rounds.
func (r *results) ratioChart() string {
	var rows []comparison
	low, high := 0.5, 2.0
	for _, c := range r.Comparisons {
		if _, least, most := c.ratios(); c.isCharted() && least > 0 {
			rows = append(rows, c)
			low, high = min(low, least), max(high, most)
		}
	}
	low, high = math.Pow(2, math.Floor(math.Log2(low))), math.Pow(2, math.Ceil(math.Log2(high)))
	x := func(v float64) float64 {
		return chartLeft + (chartRight-chartLeft)*math.Log2(v/low)/math.Log2(high/low)
	}
	bottom := float64(chartTop + rowHeight*len(rows))
	d := svg.New(chartWidth, int(bottom)+30)
	d.Text(20, 30, 20, "start", svg.Ink, "Throughput of ringkv relative to other stores")
	d.Text(20, 50, 13, "start", svg.Faint, "Above 1, ringkv is faster. The thin line is the range across rounds.")
	for v := low; v <= high; v *= 2 {
		d.Line(x(v), chartTop-5, x(v), bottom, svg.Grid)
		d.Text(x(v), bottom+18, 12, "middle", svg.Faint, fmt.Sprintf("%g", v))
	}
	for i := range rows {
		c, y := &rows[i], float64(chartTop+rowHeight*i)+rowHeight/2
		middle, least, most := c.ratios()
		color := goodColor
		if middle < 1 {
			color = badColor
		}
		from, to := min(x(1), x(middle)), max(x(1), x(middle))
		d.Rect(from, y-barHeight/2, to-from, barHeight, color, 1, "")
		d.Line(x(least), y, x(most), y, svg.Ink)
		d.Text(chartLeft-20, y-2, 14, "end", svg.Ink, chartedGroups[c.Group]+": "+c.Work)
		d.Text(chartLeft-20, y+13, 12, "end", svg.Faint, "vs. "+c.Peer)
		d.Text(chartRight+12, y+5, 14, "start", svg.Ink, fmt.Sprintf("%.2f", middle))
	}
	d.Line(x(1), chartTop-5, x(1), bottom, svg.Faint)
	return d.String()
}
