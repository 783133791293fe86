package bench

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"io"
	"math"

	"golang.org/x/image/font"
	"golang.org/x/image/font/gofont/goregular"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/fixed"
	"golang.org/x/image/vector"

	"github.com/ringkv/ringkv/internal/kvctl/svg"
)

// pixelsPerUnit is the number of PNG pixels per canvas unit.
const pixelsPerUnit = 2

// WritePNG plots the result as a PNG image.
func (r *Result) WritePNG(w io.Writer, title string) error {
	c, err := newRaster()
	if err != nil {
		return err
	}
	r.draw(c, title)
	return png.Encode(w, c.image)
}

// raster is a canvas backed by a bitmap.
type raster struct {
	image *image.RGBA
	font  *opentype.Font
	faces map[int]font.Face // by size
}

func newRaster() (*raster, error) {
	f, err := opentype.Parse(goregular.TTF)
	if err != nil {
		return nil, fmt.Errorf("read the font: %w", err)
	}
	return &raster{
		image: image.NewRGBA(image.Rect(0, 0, plotWidth*pixelsPerUnit, plotHeight*pixelsPerUnit)),
		font:  f, faces: make(map[int]font.Face),
	}, nil
}

// paint returns a uniform image of the given color (#rrggbb) and opacity.
func paint(hex string, opacity float64) *image.Uniform {
	c := color.NRGBA{A: uint8(math.Round(255 * opacity))}
	if _, err := fmt.Sscanf(hex, "#%02x%02x%02x", &c.R, &c.G, &c.B); err != nil {
		panic(err) // all colors are constants of this package
	}
	return image.NewUniform(c)
}

func pixel(v float64) int { return int(math.Round(v * pixelsPerUnit)) }

func inPixels(p svg.Point) svg.Point {
	return svg.Point{X: p.X * pixelsPerUnit, Y: p.Y * pixelsPerUnit}
}

func offset(p svg.Point, dx, dy float64) svg.Point { return svg.Point{X: p.X + dx, Y: p.Y + dy} }

// Rect implements canvas.
func (r *raster) Rect(x, y, width, height float64, color string, opacity float64, _ string) {
	area := image.Rect(pixel(x), pixel(y), pixel(x+width), pixel(y+height))
	draw.Draw(r.image, area, paint(color, opacity), image.Point{}, draw.Over)
}

// Line implements canvas.
func (r *raster) Line(x1, y1, x2, y2 float64, color string) {
	r.Rect(min(x1, x2)-0.5, min(y1, y2)-0.5, math.Abs(x2-x1)+1, math.Abs(y2-y1)+1, color, 1, "")
}

// Curve fills a rectangle for each segment and an octagon at each point. All have the same winding order, so that
// overlaps are filled too.
func (r *raster) Curve(spots []svg.Point, color string) {
	const half = pixelsPerUnit // half the line width
	shape := vector.NewRasterizer(r.image.Rect.Dx(), r.image.Rect.Dy())
	fill := func(corners ...svg.Point) {
		for i, p := range corners {
			if i == 0 {
				shape.MoveTo(float32(p.X), float32(p.Y))
				continue
			}
			shape.LineTo(float32(p.X), float32(p.Y))
		}
		shape.ClosePath()
	}
	for i, p := range spots {
		at := inPixels(p)
		var corners []svg.Point
		for k := range 8 {
			sin, cos := math.Sincos(float64(k) * math.Pi / 4)
			corners = append(corners, offset(at, half*cos, half*sin))
		}
		fill(corners...)
		if i == 0 {
			continue
		}
		from := inPixels(spots[i-1])
		length := math.Hypot(at.X-from.X, at.Y-from.Y)
		if length == 0 {
			continue
		}
		dx, dy := half*(at.X-from.X)/length, half*(at.Y-from.Y)/length
		fill(offset(from, dy, -dx), offset(at, dy, -dx), offset(at, -dy, dx), offset(from, -dy, dx))
	}
	shape.Draw(r.image, r.image.Rect, paint(color, 1), image.Point{})
}

// Text implements canvas.
func (r *raster) Text(x, y float64, size int, anchor, color, text string) {
	d := font.Drawer{Dst: r.image, Src: paint(color, 1), Face: r.face(size)}
	d.Dot = fixed.P(pixel(x), pixel(y))
	switch length := d.MeasureString(text); anchor {
	case middle:
		d.Dot.X -= length / 2
	case end:
		d.Dot.X -= length
	}
	d.DrawString(text)
}

func (r *raster) face(size int) font.Face {
	if r.faces[size] == nil {
		face, err := opentype.NewFace(r.font, &opentype.FaceOptions{Size: float64(size), DPI: 72 * pixelsPerUnit, Hinting: font.HintingNone})
		if err != nil {
			panic(err) // cannot fail for any size
		}
		r.faces[size] = face
	}
	return r.faces[size]
}
