package geo

import (
	"math"
	"slices"
)

// Redis searches nine grid cells in a fixed order, which is visible in replies that are not sorted by distance. This
// file reproduces that order.

// neighborCells lists the center cell and its eight neighbors as offsets, in the order that Redis searches them.
var neighborCells = [...]struct{ east, north int32 }{
	{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1},
}

// rankByCell sets the rank of each match to the index of its cell in neighborCells.
func (a *area) rankByCell(found []match) {
	bits := a.gridBits()
	if bits > 1 && !a.fitsNeighborCells(bits) {
		bits--
	}
	x, y := a.cell(bits)
	last := int32(1)<<bits - 1
	for i := range found {
		p := &found[i]
		score := scoreBits(p.score)
		column, row := int32(gather(score>>1)>>(coordinateBits-bits)), int32(gather(score)>>(coordinateBits-bits))
		p.rank = float64(slices.IndexFunc(neighborCells[:], func(c struct{ east, north int32 }) bool {
			return (x+c.east)&last == column && (y+c.north)&last == row
		}))
	}
}

// cell returns the column and row of the center in a grid of 2^bits by 2^bits cells.
func (a *area) cell(bits int) (x, y int32) {
	return int32(quantize(a.center.longitude, maxLongitude, bits)), int32(quantize(a.center.latitude, maxLatitude, bits))
}

// gridBits returns the grid resolution for an area of this size.
func (a *area) gridBits() int {
	const mercatorMax = 20037726.37 // half the projected map's width, in meters
	reach := a.boundingRadius()
	if reach == 0 {
		return coordinateBits
	}
	bits := -1
	for ; reach < mercatorMax; reach *= 2 {
		bits++
	}
	for _, far := range []float64{66, 80} { // cells are narrower near the poles
		if math.Abs(a.center.latitude) > far {
			bits--
		}
	}
	return max(1, min(bits, coordinateBits))
}

// fitsNeighborCells reports whether the center cell and its neighbors cover the area.
func (a *area) fitsNeighborCells(bits int) bool {
	lonDelta, latDelta := a.radius, a.radius
	if a.isBox {
		lonDelta, latDelta = a.width/2, a.height/2
	}
	latDelta = degrees(latDelta / earthRadius)
	lonDelta = degrees(lonDelta / earthRadius / math.Cos(radians(math.Abs(a.center.latitude)+latDelta)))
	x, y := a.cell(bits)
	return neighborsCover(x, bits, maxLongitude, a.center.longitude, lonDelta) &&
		neighborsCover(y, bits, maxLatitude, a.center.latitude, latDelta)
}

// neighborsCover reports whether a cell and its two neighbors along one axis cover from-delta to from+delta. The axis
// wraps around.
func neighborsCover(cell int32, bits int, bound, from, delta float64) bool {
	last := int32(1)<<bits - 1
	size := 2 * bound / float64(last+1)
	before, behind := float64((cell-1)&last), float64((cell+1)&last)
	return mul(before, size)-bound <= from-delta && mul(behind+1, size)-bound >= from+delta
}

func degrees(angle float64) float64 { return mul(angle, 180/math.Pi) }
