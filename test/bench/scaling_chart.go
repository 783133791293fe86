//go:build linux

package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kvctl/svg"
)

// The layout of the scaling chart, in SVG units.
const (
	scalingWidth, scalingHeight = 760, 420
	scalingLeft, scalingRight   = 60, 520
	scalingTop, scalingBottom   = 75, 365
	labelHeight                 = 17
)

// chartedWorks are the lines of the scaling chart.
var chartedWorks = []struct{ work, label, color string }{
	{routedSet, "SET, cluster client", "#1f5fa8"}, {"SET", "SET", "#2f9ed8"}, {"Job queues", "Job queues with a key group", goodColor},
	{"Pipelined SET", "Pipelined SET", "#8a63c4"}, {"MGET", "MGET of ten keys", "#d8952f"}, {"MSET", "MSET of ten keys", badColor},
}

// relativeCapacity returns the capacity of each of the clusterSizes as a multiple of the first, or nil if one was not measured.
func (r *results) relativeCapacity(work string) []float64 {
	ratios := []float64{1}
	for _, nodes := range clusterSizes[1:] {
		i := slices.IndexFunc(r.Comparisons, func(c comparison) bool { return c.Group == scalingSizes && c.Work == work+", "+sizeName(nodes) })
		if i < 0 {
			return nil
		}
		ratio, _, _ := r.Comparisons[i].ratios()
		ratios = append(ratios, ratio)
	}
	return ratios
}

// scalingChart draws the estimated capacity by number of nodes.
func (r *results) scalingChart() string {
	type line struct {
		label, color string
		ratios       []float64
	}
	var lines []line
	top := 1.0
	for _, c := range chartedWorks {
		if ratios := r.relativeCapacity(c.work); ratios != nil {
			lines, top = append(lines, line{c.label, c.color, ratios}), max(top, math.Ceil(2*slices.Max(ratios))/2)
		}
	}
	last := len(clusterSizes) - 1
	x := func(nodes int) float64 {
		return scalingLeft + (scalingRight-scalingLeft)*float64(nodes-scalingBase)/float64(clusterSizes[last]-scalingBase)
	}
	y := func(ratio float64) float64 { return scalingBottom - (scalingBottom-scalingTop)*ratio/top }
	d := svg.New(scalingWidth, scalingHeight)
	d.Text(20, 30, 20, "start", svg.Ink, "Estimated throughput by number of nodes")
	d.Text(20, 50, 13, "start", svg.Faint, "As a multiple of three nodes, with three replicas and one CPU for each node.")
	for ratio := 0.0; ratio <= top; ratio += 0.5 {
		d.Line(scalingLeft, y(ratio), scalingRight, y(ratio), svg.Grid)
		d.Text(scalingLeft-8, y(ratio)+4, 12, "end", svg.Faint, fmt.Sprintf("%g×", ratio))
	}
	for _, nodes := range clusterSizes {
		d.Line(x(nodes), scalingTop, x(nodes), scalingBottom, svg.Grid)
		d.Text(x(nodes), scalingBottom+18, 12, "middle", svg.Faint, strconv.Itoa(nodes))
	}
	d.Text((scalingLeft+scalingRight)/2, scalingBottom+40, 13, "middle", svg.Faint, "nodes")
	slices.SortFunc(lines, func(a, b line) int { return cmp.Compare(b.ratios[last], a.ratios[last]) })
	labelAt := 0.0
	for _, l := range lines {
		points := make([]svg.Point, len(clusterSizes))
		for i, nodes := range clusterSizes {
			points[i] = svg.Point{X: x(nodes), Y: y(l.ratios[i])}
		}
		d.Curve(points, l.color)
		labelAt = max(labelAt+labelHeight, points[last].Y+4)
		d.Text(scalingRight+10, labelAt, 13, "start", l.color, fmt.Sprintf("%.1f× %s", l.ratios[last], l.label))
	}
	return d.String()
}
