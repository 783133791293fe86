package geo

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// area is the region to search, a circle or a rectangle.
type area struct {
	center        point
	radius        float64 // meters
	isBox         bool
	width, height float64
}

// test returns a function that reports whether a point is in the area, and if so its distance from the center.
func (a *area) test() func(p point) (meters float64, ok bool) {
	center := originAt(a.center)
	if a.isBox {
		return func(p point) (float64, bool) {
			if latitudeDistance(center.latitude, p.latitude) > a.height/2 {
				return 0, false
			}
			way := center.arcTo(p)
			if way.width() > a.width/2 {
				return 0, false
			}
			return way.length(), true
		}
	}
	lonDelta, latDelta := a.reach()
	return func(p point) (float64, bool) {
		apart := math.Abs(p.longitude - center.longitude)
		if math.Abs(p.latitude-center.latitude) > latDelta || min(apart, 2*maxLongitude-apart) > lonDelta {
			return 0, false
		}
		meters := center.arcTo(p).length()
		return meters, meters <= a.radius
	}
}

// boundingRadius returns the radius in meters of the circle that encloses the area.
func (a *area) boundingRadius() float64 {
	if a.isBox {
		return math.Sqrt(mul(a.width, a.width)+mul(a.height, a.height)) / 2
	}
	return a.radius
}

// reach returns how far the enclosing circle extends from the center, in degrees. lonDelta is maxLongitude if it may go around a pole.
func (a *area) reach() (lonDelta, latDelta float64) {
	// Add a margin for rounding errors.
	angle := mul(a.boundingRadius()/earthRadius, 1+1e-9) + 1e-9
	latDelta = degrees(angle)
	// Circles of latitude shrink toward the poles, so the same distance spans more degrees of longitude.
	far := math.Abs(a.center.latitude) + latDelta
	if far < 89 {
		return min(latDelta/cosine(radians(far)), maxLongitude), latDelta
	}
	return maxLongitude, latDelta
}

// span is a half-open range of scores.
type span struct{ from, to uint64 }

// spans returns score ranges that cover the area. They correspond to a few cells of the finest possible grid, so they
// include little else.
func (a *area) spans() []span {
	lonDelta, latDelta := a.reach()
	south, north := max(-maxLatitude, a.center.latitude-latDelta), min(maxLatitude, a.center.latitude+latDelta)
	west, east := -maxLongitude, maxLongitude
	if lonDelta < maxLongitude {
		west, east = a.center.longitude-lonDelta, a.center.longitude+lonDelta
	}
	var out []span
	if west < -maxLongitude {
		out = appendCoveringSpans(out, west+2*maxLongitude, maxLongitude, south, north)
		west = -maxLongitude
	}
	if east > maxLongitude {
		out = appendCoveringSpans(out, -maxLongitude, east-2*maxLongitude, south, north)
		east = maxLongitude
	}
	return mergeSpans(appendCoveringSpans(out, west, east, south, north))
}

// edgeSpan covers points at the maximum longitude or latitude, whose scores are past the last cell.
var edgeSpan = span{1 << (2 * coordinateBits), math.MaxUint64}

// maxCellsPerAxis limits the number of covering cells in each direction.
const maxCellsPerAxis = 3

// appendCoveringSpans appends the spans of the cells that cover a rectangle.
func appendCoveringSpans(out []span, west, east, south, north float64) []span {
	for bits := coordinateBits; ; bits-- {
		last := uint32(1)<<bits - 1
		left, right := min(last, quantize(west, maxLongitude, bits)), min(last, quantize(east, maxLongitude, bits))
		low, high := min(last, quantize(south, maxLatitude, bits)), min(last, quantize(north, maxLatitude, bits))
		if right-left >= maxCellsPerAxis || high-low >= maxCellsPerAxis {
			continue
		}
		shift := 2 * (coordinateBits - bits)
		for x := left; x <= right; x++ {
			for y := low; y <= high; y++ {
				cell := spread(x)<<1 | spread(y)
				out = append(out, span{cell << shift, (cell + 1) << shift})
			}
		}
		if right == last || high == last {
			out = append(out, edgeSpan)
		}
		return out
	}
}

// mergeSpans sorts spans and merges those that overlap or touch.
func mergeSpans(spans []span) []span {
	slices.SortFunc(spans, func(a, b span) int {
		if a.from < b.from {
			return -1
		}
		return 1
	})
	out := spans[:1]
	for _, s := range spans[1:] {
		if last := &out[len(out)-1]; s.from <= last.to {
			last.to = max(last.to, s.to)
		} else {
			out = append(out, s)
		}
	}
	return out
}

// match is a member found by a search.
type match struct {
	member []byte // aliases the store's memory
	score  float64
	meters float64
	// Matches are sorted by rank, and then by the position at which they were found.
	rank     float64
	position int
}

func compareMatches(a, b match) int {
	switch {
	case a.rank < b.rank:
		return -1
	case a.rank > b.rank:
		return 1
	}
	return a.position - b.position
}

// find returns the members of set that are in the area, up to limit if it is positive. It stops early if the context
// defers the command as too slow.
func (a *area) find(c *command.Context, set *keyspace.SortedSet, limit int) (found []match) {
	scanned, contains := 0, a.test()
	for _, s := range a.spans() {
		set.Each(set.CountBelowScore(float64(s.from), false), func(member []byte, score float64) bool {
			if score >= float64(s.to) {
				return false
			}
			if scanned++; c.ShouldOffload(scanned) {
				return false
			}
			if meters, ok := contains(pointOf(score)); ok {
				found = append(found, match{member: member, score: score, meters: meters, position: len(found)})
			}
			return limit == 0 || len(found) < limit
		})
		if limit > 0 && len(found) == limit || c.ShouldOffload(scanned) {
			break
		}
	}
	const stepsPerTest, stepsPerMatch = 3, 8 // a match is sorted
	c.CountWork(int64(scanned*stepsPerTest + len(found)*stepsPerMatch))
	return found
}

// matchBytes is the memory for a match, while their list grows.
const matchBytes = 160

// candidates returns the number of members that find visits without a limit.
func (a *area) candidates(set *keyspace.SortedSet) (n int64) {
	for _, s := range a.spans() {
		n += int64(set.CountBelowScore(float64(s.to), false) - set.CountBelowScore(float64(s.from), false))
	}
	return n
}
