package geo

import (
	"cmp"
	"math"
	"slices"
)

// Redis searches nine grid cells in a fixed order, which is visible in replies that are not sorted by distance. This
// file reproduces that order.

// neighborCells lists the center cell and its eight neighbors as offsets, in the order that Redis searches them.
var nineCells = [...]struct{ east, north int32 }{
	{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1},
}

// sortByCell stably sorts matches by cell.
func (a *area) order(found []place) {
	bits := a.gridBits()
	if bits > 1 && !a.isInNineCells(bits) {
		bits--
	}
	x, y := a.cell(bits)
	last := int32(1)<<bits - 1
	for i := range found {
		p := &found[i]
		score := scoreBits(p.score)
		column, row := int32(gather(score>>1)>>(coordinateBits-bits)), int32(gather(score)>>(coordinateBits-bits))
		p.cell = slices.IndexFunc(nineCells[:], func(c struct{ east, north int32 }) bool {
			return (x+c.east)&last == column && (y+c.north)&last == row
		})
	}
	slices.SortStableFunc(found, func(a, b place) int { return cmp.Compare(a.cell, b.cell) })
}

// cell returns the column and row of the center in a grid of 2^bits by 2^bits cells.
func (a *area) cell(bits int) (x, y int32) {
	return int32(scale(a.center.longitude, maxLongitude, bits)), int32(scale(a.center.latitude, maxLatitude, bits))
}

// gridBits returns the grid resolution for an area of this size.
func (a *area) gridBits() int {
	const halfAround = 20037726.37 // half the projected map's width, in meters
	reach := a.reach()
	if reach == 0 {
		return coordinateBits
	}
	bits := -1
	for ; reach < halfAround; reach *= 2 {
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
func (a *area) isInNineCells(bits int) bool {
	aside, up := a.radius, a.radius
	if a.isBox {
		aside, up = a.width/2, a.height/2
	}
	up = degrees(up / earthRadius)
	aside = degrees(aside / earthRadius / math.Cos(radians(math.Abs(a.center.latitude)+up)))
	x, y := a.cell(bits)
	return reaches(x, bits, maxLongitude, a.center.longitude, aside) && reaches(y, bits, maxLatitude, a.center.latitude, up)
}

// neighborsCover reports whether a cell and its two neighbors along one axis cover from-delta to from+delta. The axis
// wraps around.
func reaches(cell int32, bits int, most, from, far float64) bool {
	last := int32(1)<<bits - 1
	size := 2 * most / float64(last+1)
	before, behind := float64((cell-1)&last), float64((cell+1)&last)
	return times(before, size)-most <= from-far && times(behind+1, size)-most >= from+far
}

func degrees(angle float64) float64 { return times(angle, 180/math.Pi) }
