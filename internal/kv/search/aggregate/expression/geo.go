package expression

import (
	"math"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
)

// earthRadius is the value in meters that Redis uses.
const earthRadius = 6372797.560856

// point is a position in radians.
type point struct{ longitude, latitude float64 }

// geoDistance yields the great-circle distance in meters, rounded to centimeters, or NaN if the arguments are not two positions.
func geoDistance(_ *Evaluator, args []Value) (Value, error) {
	a, args, okA := cutPoint(args)
	b, args, okB := cutPoint(args)
	if !okA || !okB || len(args) > 0 {
		return Number(math.NaN()), nil
	}
	u, v := math.Sin((b.latitude-a.latitude)/2), math.Sin((b.longitude-a.longitude)/2)
	haversine := u*u + math.Cos(a.latitude)*math.Cos(b.latitude)*v*v
	meters := 2 * earthRadius * math.Asin(min(1, math.Sqrt(haversine)))
	return Number(math.Round(meters*100) / 100), nil
}

// cutPoint reads a position in degrees from the start of args: the string "longitude,latitude", or two numbers.
func cutPoint(args []Value) (p point, rest []Value, ok bool) {
	var longitude, latitude float64
	switch {
	case len(args) > 0 && strings.Contains(args[0].text, ","):
		first, second, _ := strings.Cut(args[0].text, ",")
		x, okX := arguments.ParseFloat(strings.TrimSpace(first))
		y, okY := arguments.ParseFloat(strings.TrimSpace(second))
		longitude, latitude, ok, rest = x, y, okX && okY, args[1:]
	case len(args) > 1:
		longitude, latitude, ok = floats(args[0], args[1])
		rest = args[2:]
	}
	const radian = math.Pi / 180
	return point{longitude * radian, latitude * radian}, rest, ok && math.Abs(longitude) <= 180 && math.Abs(latitude) <= 90
}
