package bench

import (
	"fmt"
	"math"

	"github.com/ringkv/ringkv/internal/kvctl/svg"
	"github.com/ringkv/ringkv/internal/units"
)

// Layout of the plot, in canvas units. It has two stacked panels.
const (
	plotWidth, plotHeight = 1000, 840
	panelLeft, panelWidth = 90, 860
	panelHeight           = 290
	topPanel, bottomPanel = 110, 490 // their upper edges
)

const (
	readColor, writeColor = "#2f7ed8", "#d8582f"
	rateColor             = "#9aa5b1"
)

// canvas is a drawing surface: an svg.Drawing or a raster. Colors are #rrggbb.
type canvas interface {
	// Rect fills a rectangle. The tooltip is shown if the output format supports it.
	Rect(x, y, width, height float64, color string, opacity float64, tooltip string)
	// Line draws a vertical or horizontal line, one unit wide.
	Line(x1, y1, x2, y2 float64, color string)
	// Curve draws a polyline, two units wide.
	Curve(spots []svg.Point, color string)
	// Text draws text with its baseline at y, aligned to x by anchor.
	Text(x, y float64, size int, anchor, color, text string)
}

// The horizontal alignments of text, as in SVG's text-anchor.
const start, middle, end = "start", "middle", "end"

// SVG plots the result as an SVG image.
func (r *Result) SVG(title string) string {
	drawing := svg.New(plotWidth, plotHeight)
	r.draw(drawing, title)
	return drawing.String()
}

// draw draws the latency at each percentile, and throughput and latency over time.
func (r *Result) draw(c canvas, title string) {
	c.Rect(0, 0, plotWidth, plotHeight, "#ffffff", 1, "")
	c.Text(panelLeft, 36, 20, start, svg.Ink, title)
	c.Text(panelLeft, 58, 13, start, svg.Faint, r.describe())
	r.drawPercentiles(c)
	r.drawTimeline(c)
}

// describe returns a one-line summary of the benchmark.
func (r *Result) describe() string {
	o := &r.Options
	loop := "closed loop"
	if o.Rate > 0 {
		loop = fmt.Sprintf("open loop at %s/s", units.Count(int64(o.Rate)))
	}
	values := fmt.Sprint(o.MinValueBytes)
	if o.MaxValueBytes > o.MinValueBytes {
		values += fmt.Sprintf(" to %d", o.MaxValueBytes)
	}
	return fmt.Sprintf("%s operations/s, %s; %d connections, pipeline %d, %s keys (%s), values of %s bytes, %.0f%% reads",
		units.Count(int64(math.Round(r.PerSecond))), loop, o.Connections, o.Pipeline, units.Count(o.Keys), o.Distribution,
		values, 100*o.ReadFraction)
}

// scale maps values to the height of a panel.
type scale struct {
	top, low, high float64
	log            bool
}

func (s scale) y(v float64) float64 {
	low, high := s.low, s.high
	if s.log {
		v, low, high = math.Log10(max(v, s.low)), math.Log10(low), math.Log10(high)
	}
	return s.top + panelHeight*(1-(v-low)/(high-low))
}

// latencyScale returns a logarithmic scale between the powers of ten that enclose the values.
func latencyScale(top float64, values []float64) scale {
	low, high := math.Inf(1), 0.0
	for _, v := range values {
		if v > 0 {
			low, high = min(low, v), max(high, v)
		}
	}
	if high == 0 {
		low, high = 0.1, 1
	}
	s := scale{top: top, low: math.Pow(10, math.Floor(math.Log10(low))), high: math.Pow(10, math.Ceil(math.Log10(high))), log: true}
	if s.low == s.high {
		s.high *= 10
	}
	return s
}

// drawAxis draws a line for each power of ten.
func (s scale) drawAxis(c canvas) {
	for v := s.low; v <= s.high*1.001; v *= 10 {
		c.Line(panelLeft, s.y(v), panelLeft+panelWidth, s.y(v), svg.Grid)
		c.Text(panelLeft-8, s.y(v)+4, 12, end, svg.Faint, ms(v))
	}
}

// percentileX returns the x coordinate of a percentile, on an axis where each additional nine takes equal width.
func percentileX(percent, nines float64) float64 {
	rest := max(100-percent, math.Pow(10, 2-nines)) / 100
	return panelLeft + panelWidth*min(-math.Log10(rest)/nines, 1)
}

func (r *Result) drawPercentiles(c canvas) {
	var values []float64
	most := uint64(100)
	for _, k := range r.kinds() {
		most = max(most, k.result.Count)
		for _, point := range k.result.Percentiles {
			values = append(values, point.Millis)
		}
	}
	nines := max(math.Ceil(math.Log10(float64(most))), 3)
	s := latencyScale(topPanel, values)
	c.Text(panelLeft, topPanel-14, 15, start, svg.Ink, "latency by percentile")
	s.drawAxis(c)
	for n := 0.0; n < nines; n++ {
		percent := 100 - math.Pow(10, 2-n)
		x := percentileX(percent, nines)
		c.Line(x, topPanel, x, topPanel+panelHeight, "#eef1f4")
		c.Text(x, topPanel+panelHeight+18, 12, middle, svg.Faint, fmt.Sprintf("%.*f%%", int(max(n-2, 0)), percent))
	}
	for i, k := range r.kinds() {
		var spots []svg.Point
		for _, point := range k.result.Percentiles {
			spots = append(spots, svg.Point{X: percentileX(point.Percent, nines), Y: s.y(point.Millis)})
		}
		color := readColor
		if k.name == "writes" {
			color = writeColor
		}
		c.Curve(spots, color)
		l := k.result.Latency
		c.Text(panelLeft+panelWidth, topPanel-34+float64(17*i), 13, end, color,
			fmt.Sprintf("%s: p50 %s, p99 %s, p99.9 %s, max %s", k.name, ms(l.P50), ms(l.P99), ms(l.P999), ms(l.Max)))
	}
}

func (r *Result) drawTimeline(c canvas) {
	c.Text(panelLeft, bottomPanel-14, 15, start, svg.Ink, "over time")
	c.Text(panelLeft+panelWidth, bottomPanel-14, 13, end, svg.Faint, "bars: operations per second; dark line: p99; light line: p50")
	var values []float64
	most := 1.0
	for _, second := range r.Timeline {
		values = append(values, second.Latency.P50, second.Latency.P99)
		most = max(most, second.PerSecond)
	}
	if len(r.Timeline) == 0 {
		return
	}
	s, rate := latencyScale(bottomPanel, values), scale{top: bottomPanel, high: most * 1.1}
	step := float64(panelWidth) / float64(len(r.Timeline))
	var p50, p99 []svg.Point
	for i, second := range r.Timeline {
		x, y := panelLeft+step*float64(i), rate.y(second.PerSecond)
		c.Rect(x+step*0.05, y, step*0.9, bottomPanel+panelHeight-y, rateColor, 0.35, units.Count(int64(second.PerSecond))+"/s")
		if second.Latency.P50 > 0 {
			p50 = append(p50, svg.Point{X: x + step/2, Y: s.y(second.Latency.P50)})
			p99 = append(p99, svg.Point{X: x + step/2, Y: s.y(second.Latency.P99)})
		}
	}
	s.drawAxis(c)
	c.Curve(p50, "#8fb8e8")
	c.Curve(p99, "#1f4e8c")
	every := max(len(r.Timeline)/10, 1)
	for i := 0; i < len(r.Timeline); i += every {
		c.Text(panelLeft+step*(float64(i)+0.5), bottomPanel+panelHeight+18, 12, middle, svg.Faint,
			fmt.Sprintf("%.0fs", r.Timeline[i].At-r.Options.Warmup.Seconds()))
	}
	c.Text(panelLeft+panelWidth, bottomPanel+panelHeight+38, 12, end, svg.Faint, fmt.Sprintf("peak: %s/s", units.Count(int64(most))))
}
