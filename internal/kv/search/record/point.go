package record

import (
	"bytes"
	"fmt"
	"math"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
)

const (
	// These are the values that Redis uses, in meters and degrees.
	earthRadius = 6372797.560856
	maxLatitude = 85.05112878

	// MetersPerDegree is the distance between two parallels that are one degree apart.
	MetersPerDegree = earthRadius * math.Pi / 180
)

// Point is a place on Earth, in degrees.
type Point struct{ Longitude, Latitude float64 }

// ParsePoint parses the value of a geo field: the longitude and the latitude, with a comma or a space between them.
func ParsePoint(text []byte) (Point, error) {
	if parts := bytes.FieldsFunc(text, func(c rune) bool { return c == ',' || c == ' ' }); len(parts) == 2 {
		longitude, ok1 := arguments.ParseNumber(parts[0])
		latitude, ok2 := arguments.ParseNumber(parts[1])
		if p := (Point{longitude, latitude}); ok1 && ok2 {
			return p, p.Check()
		}
	}
	return Point{}, fmt.Errorf("'%s' is not a point: write it as longitude,latitude", arguments.Shown(text))
}

// Check returns an error if the point is out of range.
func (p Point) Check() error {
	if math.Abs(p.Longitude) > 180 || math.Abs(p.Latitude) > maxLatitude {
		return fmt.Errorf("%g,%g is not a point: the longitude comes first and is within ±180, and the latitude is within ±%g",
			p.Longitude, p.Latitude, maxLatitude)
	}
	return nil
}

// MetersTo returns the great-circle distance, by the haversine formula.
func (p Point) MetersTo(q Point) float64 {
	const radians = math.Pi / 180
	north, east := math.Sin((q.Latitude-p.Latitude)*radians/2), math.Sin((q.Longitude-p.Longitude)*radians/2)
	h := north*north + east*east*math.Cos(p.Latitude*radians)*math.Cos(q.Latitude*radians)
	return 2 * earthRadius * math.Asin(min(1, math.Sqrt(h)))
}
