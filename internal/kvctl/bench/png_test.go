package bench

import (
	"image"
	"image/color"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/svg"
)

// painted returns the bounding box, in canvas units, of all non-transparent pixels.
func painted(c *raster) (left, top, right, bottom float64) {
	var area image.Rectangle
	for y := range c.image.Rect.Dy() {
		for x := range c.image.Rect.Dx() {
			if c.image.RGBAAt(x, y).A > 0 {
				area = area.Union(image.Rect(x, y, x+1, y+1))
			}
		}
	}
	return float64(area.Min.X) / pixelsPerUnit, float64(area.Min.Y) / pixelsPerUnit, float64(area.Max.X) / pixelsPerUnit,
		float64(area.Max.Y) / pixelsPerUnit
}

func newTestRaster(t *testing.T) *raster {
	c, err := newRaster()
	require.NoError(t, err)
	return c
}

func (r *raster) at(x, y float64) color.RGBA { return r.image.RGBAAt(pixel(x), pixel(y)) }

func TestRasterShapePositions(t *testing.T) {
	red := color.RGBA{R: 255, A: 255}
	c := newTestRaster(t)
	c.Rect(10, 20, 30, 40, "#ff0000", 1, "")
	left, top, right, bottom := painted(c)
	require.Equal(t, []float64{10, 20, 40, 60}, []float64{left, top, right, bottom})
	require.Equal(t, red, c.at(25, 40))
	c.Rect(10, 20, 30, 40, "#0000ff", 0.5, "")
	require.InDelta(t, 127, c.at(25, 40).R, 1)
	require.InDelta(t, 128, c.at(25, 40).B, 1)

	c = newTestRaster(t)
	c.Line(100, 50, 20, 50, "#ff0000")
	left, top, right, bottom = painted(c)
	require.Equal(t, []float64{19.5, 49.5, 100.5, 50.5}, []float64{left, top, right, bottom})

	c = newTestRaster(t)
	c.Curve(nil, "#ff0000")
	c.Curve([]svg.Point{{X: 100, Y: 100}, {X: 200, Y: 150}, {X: 200, Y: 150}, {X: 300, Y: 100}, {X: 300, Y: 300}}, "#ff0000")
	for _, on := range []svg.Point{{X: 100, Y: 100}, {X: 150, Y: 125}, {X: 200, Y: 150}, {X: 250, Y: 125}, {X: 300, Y: 200}} {
		require.Equal(t, red, c.at(on.X, on.Y), "%v is on the curve", on)
	}
	for _, off := range []svg.Point{{X: 150, Y: 120}, {X: 150, Y: 130}, {X: 295, Y: 200}, {X: 305, Y: 200}} {
		require.Zero(t, c.at(off.X, off.Y).A, "%v is not", off)
	}
}

func TestRasterTextAnchors(t *testing.T) {
	const text = "p99 12µs"
	var width float64
	for _, anchor := range []string{start, middle, end} {
		c := newTestRaster(t)
		c.Text(500, 300, 20, anchor, "#000000", text)
		left, top, right, bottom := painted(c)
		require.InDelta(t, 300, bottom, 6, "descenders extend below the baseline")
		require.InDelta(t, 285, top, 3)
		switch anchor {
		case start:
			require.InDelta(t, 500, left, 3)
			width = right - left
			require.InDelta(t, 85, width, 15)
		case middle:
			require.InDelta(t, 500, (left+right)/2, 3)
		case end:
			require.InDelta(t, 500, right, 3)
		}
		require.InDelta(t, width, right-left, 1)
	}
}
