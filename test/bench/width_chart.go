//go:build linux

package main

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kvctl/svg"
)

const widthChartFile = "performance/width.svg"

// ratioBounds are the upper bounds of the classes of ratios. The last class has none.
var ratioBounds = []float64{1, 1.5, 2, 4, 10}

// ratioClasses has the label and the color of each class.
var ratioClasses = []struct{ label, color string }{
	{"up to 1", goodColor}, {"to 1.5", "#a9c9a0"}, {"to 2", "#e9d98b"}, {"to 4", "#e5a35c"}, {"to 10", badColor}, {"above 10", "#6e1f14"},
}

// widthChart draws a bar for each group, which is divided by the share of its cases in each class.
func widthChart(groups []ratioGroup, caption string) string {
	const left, right, top, pitch = 270.0, 750.0, 110, 24
	d := svg.New(chartWidth, top+pitch*len(groups)+10)
	d.Text(20, 30, 20, "start", svg.Ink, "CPU time of ringkv relative to Redis, for every command")
	d.Text(20, 50, 13, "start", svg.Faint, caption)
	for i, class := range ratioClasses {
		x := left + float64(i)*(right-left)/float64(len(ratioClasses))
		d.Rect(x, top-28, 12, 12, class.color, 1, "")
		d.Text(x+16, top-18, 12, "start", svg.Faint, class.label)
	}
	columns := func(y float64, color string, cells ...string) {
		for i, cell := range cells {
			d.Text(right+65+80*float64(i), y, 13, "end", color, cell)
		}
	}
	columns(top-18, svg.Faint, "cases", "mean", "worst")
	for row, g := range groups {
		x, y := left, float64(top+pitch*row)
		d.Text(left-12, y+14, 13, "end", svg.Ink, g.name)
		for i, cases := range g.countByClass() {
			width := (right - left) * float64(cases) / float64(len(g.ratios))
			d.Rect(x, y, width, barHeight, ratioClasses[i].color, 1, fmt.Sprint(ratioClasses[i].label, ": ", cases))
			x += width
		}
		columns(y+14, svg.Ink, fmt.Sprint(len(g.ratios)), fmt.Sprintf("%.2f", g.geometricMean()), formatQuantity(slices.Max(g.ratios), ""))
	}
	return d.String()
}

// countByClass returns the number of cases in each of ratioClasses.
func (g ratioGroup) countByClass() []int {
	counts := make([]int, len(ratioClasses))
	for _, ratio := range g.ratios {
		class, _ := slices.BinarySearch(ratioBounds, ratio)
		counts[class]++
	}
	return counts
}
