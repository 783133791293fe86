package bench

import "github.com/ringkv/ringkv/internal/kvctl/svg"

// SVG plots the result as an SVG image.
func (r *Result) SVG(title string) string {
	s := drawing{svg.New(plotWidth, plotHeight)}
	r.draw(s, title)
	return s.String()
}

// drawing is a canvas backed by an SVG document.
type drawing struct{ *svg.Drawing }

func (d drawing) rect(x, y, width, height float64, color string, opacity float64, tooltip string) {
	d.Rect(x, y, width, height, color, opacity, tooltip)
}

func (d drawing) line(x1, y1, x2, y2 float64, color string) { d.Line(x1, y1, x2, y2, color) }

func (d drawing) curve(spots []point2D, color string) {
	points := make([]svg.Point, len(spots))
	for i, s := range spots {
		points[i] = svg.Point{X: s.x, Y: s.y}
	}
	d.Curve(points, color)
}

func (d drawing) text(x, y float64, size int, anchor anchor, color, text string) {
	d.Text(x, y, size, string(anchor), color, text)
}
