package geo

import "math"

// A position is stored as a member's score, which interleaves 26 bits of longitude and 26 bits of latitude, longitude
// first. Nearby points therefore usually have nearby scores.

const (
	coordinateBits = 26
	maxLongitude   = 180.0
	// maxLatitude is the limit of the square Web Mercator projection, EPSG:3857.
	maxLatitude = 85.05112878
	// earthRadius is the value in meters that Redis uses.
	earthRadius = 6372797.560856
)

// point is a position in degrees.
type point struct{ longitude, latitude float64 }

func (p point) isValid() bool {
	return math.Abs(p.longitude) <= maxLongitude && math.Abs(p.latitude) <= maxLatitude
}

// quantize maps a coordinate in [-bound, bound] to one of 2^bits steps.
func quantize(coordinate, bound float64, bits int) uint32 {
	return uint32(mul((coordinate+bound)/(2*bound), float64(uint64(1)<<bits)))
}

// score returns the interleaved bits of p, scaling the latitude over [-limit, limit].
func (p point) score(limit float64) uint64 {
	return spread(quantize(p.longitude, maxLongitude, coordinateBits))<<1 | spread(quantize(p.latitude, limit, coordinateBits))
}

// scoreBits converts a score to its bits. It clamps the score, because ZADD can store any number.
func scoreBits(score float64) uint64 { return uint64(max(0, min(score, 1<<62))) }

// pointOf returns the center of the cell that a score denotes.
func pointOf(score float64) point {
	bits := scoreBits(score)
	return point{cellCenter(gather(bits>>1), maxLongitude), cellCenter(gather(bits), maxLatitude)}
}

func cellCenter(step uint32, bound float64) float64 {
	const steps = 1 << coordinateBits
	low := mul(float64(step)/steps, 2*bound) - bound
	high := mul((float64(step)+1)/steps, 2*bound) - bound
	return max(-bound, min(bound, (low+high)/2))
}

// spread moves bit i of n to bit 2i.
func spread(n uint32) uint64 {
	x := uint64(n)
	x = (x | x<<16) & 0x0000ffff0000ffff
	x = (x | x<<8) & 0x00ff00ff00ff00ff
	x = (x | x<<4) & 0x0f0f0f0f0f0f0f0f
	x = (x | x<<2) & 0x3333333333333333
	return (x | x<<1) & 0x5555555555555555
}

// gather is the inverse of spread. It ignores the odd bits.
func gather(x uint64) uint32 {
	x &= 0x5555555555555555
	x = (x | x>>1) & 0x3333333333333333
	x = (x | x>>2) & 0x0f0f0f0f0f0f0f0f
	x = (x | x>>4) & 0x00ff00ff00ff00ff
	x = (x | x>>8) & 0x0000ffff0000ffff
	return uint32(x | x>>16)
}

// distance returns the great-circle distance between two points in meters.
func distance(a, b point) float64 { return originAt(a).arcTo(b).length() }

// origin is a point from which many distances are measured.
type origin struct {
	point
	cosLatitude float64
}

func originAt(p point) origin { return origin{p, cosine(radians(p.latitude))} }

// arc holds the terms of the haversine formula that an arc has in common with the one along the latitude of its end.
type arc struct {
	from, to origin
	// sinLongitudes is the sine of half the difference in longitude.
	sinLongitudes float64
}

func (o origin) arcTo(p point) arc {
	return arc{o, originAt(p), sine((radians(p.longitude) - radians(o.longitude)) / 2)}
}

// length returns the length of the arc in meters.
func (a arc) length() float64 {
	if a.sinLongitudes == 0 {
		return latitudeDistance(a.from.latitude, a.to.latitude)
	}
	u := sine((radians(a.to.latitude) - radians(a.from.latitude)) / 2)
	return haversine(u, a.from.cosLatitude, a.to.cosLatitude, a.sinLongitudes)
}

// width returns the length that the arc would have if it started at the latitude of its end.
func (a arc) width() float64 {
	return haversine(0, a.to.cosLatitude, a.to.cosLatitude, a.sinLongitudes)
}

// haversine returns a distance in meters, given the sines u and v of half the differences in latitude and longitude.
func haversine(u, cosFrom, cosTo, v float64) float64 {
	x := mul(u, u) + mul(mul(mul(cosFrom, cosTo), v), v)
	return mul(2*earthRadius, arcSine(min(1, math.Sqrt(x))))
}

// latitudeDistance returns the distance between two latitudes in meters.
func latitudeDistance(a, b float64) float64 {
	return mul(earthRadius, math.Abs(radians(b)-radians(a)))
}

// geohashAlphabet is the standard base-32 geohash alphabet.
const geohashAlphabet = "0123456789bcdefghjkmnpqrstuvwxyz"

// geohash returns the 11-character geohash of p. The last character is always 0, because a score has only 52 bits.
func (p point) geohash() []byte {
	const poles = 90
	bits := p.score(poles) << 3
	text := make([]byte, 11)
	for i := range text {
		text[i] = geohashAlphabet[bits>>(5*(len(text)-1-i))&31]
	}
	text[10] = geohashAlphabet[0]
	return text
}
