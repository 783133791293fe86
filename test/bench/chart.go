//go:build linux

package main

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kvctl/svg"
	"github.com/ringkv/ringkv/internal/units"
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

// The layout of the growth charts, in SVG units.
const (
	growthWidth, growthHeight = 760, 400
	growthLeft, growthRight   = 110, 720
	growthTop, growthBottom   = 60, 340
)

var lineColors = []string{"#d8582f", "#2f7ed8", goodColor}

// growthChart draws the series on log-log axes, where a power law appears as a straight line and a bend marks a scaling
// limit.
func growthChart(title string, lines []series) string {
	var xs, ys []float64
	for _, s := range lines {
		for _, p := range s.At {
			xs, ys = append(xs, p.X), append(ys, max(p.Y, 1e-3))
		}
	}
	x, y := newLogScale(xs, 2, growthLeft, growthRight), newLogScale(ys, 10, growthBottom, growthTop)
	d := svg.New(growthWidth, growthHeight)
	d.Text(20, 28, 15, "start", svg.Ink, title)
	for v := y.low; v <= y.high*1.001; v *= 10 {
		d.Line(growthLeft, y.at(v), growthRight, y.at(v), svg.Grid)
		d.Text(growthLeft-8, y.at(v)+4, 12, "end", svg.Faint, formatQuantity(v, lines[0].Unit))
	}
	for _, p := range lines[0].At {
		d.Line(x.at(p.X), growthTop, x.at(p.X), growthBottom, svg.Grid)
		d.Text(x.at(p.X), growthBottom+18, 12, "middle", svg.Faint, units.Count(int64(p.X)))
	}
	d.Text(growthRight, growthBottom+40, 13, "end", svg.Faint, lines[0].X)
	for i, s := range lines {
		var points []svg.Point
		for _, p := range s.At {
			at := svg.Point{X: x.at(p.X), Y: y.at(max(p.Y, 1e-3))}
			points = append(points, at)
			d.Text(at.X, at.Y-8, 11, "middle", lineColors[i%len(lineColors)], formatQuantity(p.Y, s.Unit))
		}
		d.Curve(points, lineColors[i%len(lineColors)])
		d.Text(growthLeft+float64(120*i), growthTop-10, 13, "start", lineColors[i%len(lineColors)], s.Line)
	}
	return d.String()
}

// logScale maps values logarithmically to coordinates between from and to.
type logScale struct{ low, high, from, to float64 }

// newLogScale returns a scale that covers values, extended to whole powers of base.
func newLogScale(values []float64, base, from, to float64) logScale {
	low, high := slices.Min(values), slices.Max(values)
	s := logScale{
		low: math.Pow(base, math.Floor(math.Log(low)/math.Log(base))), high: math.Pow(base, math.Ceil(math.Log(high)/math.Log(base))),
		from: from, to: to,
	}
	if s.high <= s.low {
		s.high = s.low * base
	}
	return s
}

func (s logScale) at(v float64) float64 {
	return s.from + (s.to-s.from)*math.Log(v/s.low)/math.Log(s.high/s.low)
}
