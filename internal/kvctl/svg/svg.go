// Package svg draws lines, text and bars as SVG. Coordinates are in user units, with the origin at the top left.
package svg

import (
	"encoding/xml"
	"fmt"
	"strings"
)

// Chart colors.
const (
	Ink   = "#1b2733" // titles
	Faint = "#5b6875" // labels and captions
	Grid  = "#e4e8ec"
)

// Drawing is an SVG document under construction. Use New to create one.
type Drawing struct{ text strings.Builder }

// New returns a white drawing of the given size.
func New(width, height int) *Drawing {
	d := new(Drawing)
	d.printf(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" font-family="Helvetica,Arial,sans-serif">`+
		"\n", width, height, width, height)
	d.Rect(0, 0, float64(width), float64(height), "#ffffff", 1, "")
	return d
}

// String returns the complete SVG document.
func (d *Drawing) String() string { return d.text.String() + "</svg>\n" }

func (d *Drawing) printf(format string, args ...any) { fmt.Fprintf(&d.text, format, args...) }

// Text draws a line of text with its baseline at y. anchor is start, middle or end.
func (d *Drawing) Text(x, y float64, size int, anchor, color, text string) {
	d.printf(`<text x="%.1f" y="%.1f" font-size="%d" text-anchor="%s" fill="%s">%s</text>`+"\n", x, y, size, anchor, color, escape(text))
}

// Line draws a thin line.
func (d *Drawing) Line(x1, y1, x2, y2 float64, color string) {
	d.printf(`<line x1="%.1f" y1="%.1f" x2="%.1f" y2="%.1f" stroke="%s"/>`+"\n", x1, y1, x2, y2, color)
}

// Rect draws a filled rectangle with a tooltip.
func (d *Drawing) Rect(x, y, width, height float64, color string, opacity float64, tooltip string) {
	d.printf(`<rect x="%.1f" y="%.1f" width="%.1f" height="%.1f" fill="%s" opacity="%.2f"><title>%s</title></rect>`+"\n",
		x, y, width, height, color, opacity, escape(tooltip))
}

// Point is a position in a drawing.
type Point struct{ X, Y float64 }

// Curve joins points by straight lines.
func (d *Drawing) Curve(points []Point, color string) {
	if len(points) == 0 {
		return
	}
	d.printf(`<polyline fill="none" stroke="%s" stroke-width="2" points="`, color)
	for _, p := range points {
		d.printf("%.1f,%.1f ", p.X, p.Y)
	}
	d.printf(`"/>` + "\n")
}

func escape(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // writing to a Builder cannot fail
	return b.String()
}
