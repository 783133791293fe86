package geo

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// unit is a unit of length, expressed in meters.
type unit float64

func unitArg(arg []byte, r *command.Reply) (unit, bool) {
	switch {
	case command.Is(arg, "M"):
		return 1, true
	case command.Is(arg, "KM"):
		return 1000, true
	case command.Is(arg, "FT"):
		return 0.3048, true
	case command.Is(arg, "MI"):
		return 1609.34, true
	}
	r.Error("ERR unsupported unit provided. please use M, KM, FT, MI")
	return 0, false
}

// lengthArg parses a non-negative length.
func lengthArg(arg []byte, what, negative string, r *command.Reply) (float64, bool) {
	f, fits, ok := command.ParseFloat(arg)
	switch {
	case !ok || !fits:
		r.Error("ERR need numeric " + what)
	case f < 0:
		r.Error("ERR " + negative + " cannot be negative")
	default:
		return f, true
	}
	return 0, false
}

// pointArgs parses a longitude and a latitude.
func pointArgs(args [][]byte, r *command.Reply) (p point, ok bool) {
	for i, to := range []*float64{&p.longitude, &p.latitude} {
		f, fits, ok := command.ParseFloat(args[i])
		if !ok || !fits {
			r.Error(command.ErrNotFloat)
			return p, false
		}
		*to = f
	}
	if !p.isValid() {
		r.Error(fmt.Sprintf("ERR invalid longitude,latitude pair %f,%f", p.longitude, p.latitude))
		return p, false
	}
	return p, true
}

// search holds the parsed arguments of GEOSEARCH and its older variants.
type search struct {
	area
	unit unit
	// member, if not nil, is the member whose position is the center.
	member []byte

	withCoordinates, withDistance, withHash bool

	limit      int64 // 0 means no limit
	any        bool  // stop at the first limit matches
	sorted     bool
	descending bool

	store          []byte // destination key; nil to reply with the result
	storeDistances bool   // store distances as the scores

	mayStore bool          // GEORADIUS or GEORADIUSBYMEMBER, and not their read-only variants
	cost     *command.Cost // if it is set, run only fills it in
}

// searchSyntax describes the options that a search command accepts.
type searchSyntax struct {
	name            string // for error messages
	hasShapeOptions bool   // center and shape are options, as in GEOSEARCH
	hasStoreOption  bool   // STORE and STOREDIST take a key, as in GEORADIUS
	hasDestination  bool   // the destination is positional, as in GEOSEARCHSTORE
}

// parse parses all options. On failure it writes an error reply.
func (s *search) parse(args [][]byte, f searchSyntax, r *command.Reply) bool {
	hasLonLat, hasRadius := false, false
	for i := 0; i < len(args); i++ {
		left := len(args) - i - 1
		switch arg := args[i]; {
		case command.Is(arg, "WITHDIST"):
			s.withDistance = true
		case command.Is(arg, "WITHHASH"):
			s.withHash = true
		case command.Is(arg, "WITHCOORD"):
			s.withCoordinates = true
		case command.Is(arg, "ANY"):
			s.any = true
		case command.Is(arg, "ASC"):
			s.sorted, s.descending = true, false
		case command.Is(arg, "DESC"):
			s.sorted, s.descending = true, true
		case command.Is(arg, "COUNT") && left >= 1:
			var ok bool
			if s.limit, ok = command.IntArg(args[i+1], r); !ok {
				return false
			}
			if s.limit <= 0 {
				r.Error("ERR COUNT must be > 0")
				return false
			}
			i++
		case f.hasStoreOption && left >= 1 && (command.Is(arg, "STORE") || command.Is(arg, "STOREDIST")):
			s.store, s.storeDistances = args[i+1], command.Is(arg, "STOREDIST")
			i++
		case f.hasDestination && command.Is(arg, "STOREDIST"):
			s.storeDistances = true
		case f.hasShapeOptions && left >= 1 && !hasLonLat && command.Is(arg, "FROMMEMBER"):
			s.member = args[i+1]
			i++
		case f.hasShapeOptions && left >= 2 && s.member == nil && command.Is(arg, "FROMLONLAT"):
			var ok bool
			if s.center, ok = pointArgs(args[i+1:], r); !ok {
				return false
			}
			hasLonLat = true
			i += 2
		case f.hasShapeOptions && left >= 2 && !s.isBox && command.Is(arg, "BYRADIUS"):
			if !s.parseRadius(args[i+1:], r) {
				return false
			}
			hasRadius = true
			i += 2
		case f.hasShapeOptions && left >= 3 && !hasRadius && command.Is(arg, "BYBOX"):
			if !s.parseBox(args[i+1:], r) {
				return false
			}
			i += 3
		default:
			r.Error(command.ErrSyntax)
			return false
		}
	}
	return s.validate(f, hasLonLat || s.member != nil, hasRadius || s.isBox, r)
}

// validate checks the options for consistency. On failure it writes an error reply.
func (s *search) validate(f searchSyntax, hasCenter, hasShape bool, r *command.Reply) bool {
	errMsg := ""
	switch {
	case (s.store != nil || f.hasDestination) && (s.withDistance || s.withHash || s.withCoordinates):
		errMsg = f.name + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
	case f.hasShapeOptions && !hasCenter:
		errMsg = "exactly one of FROMMEMBER or FROMLONLAT can be specified for " + f.name
	case f.hasShapeOptions && !hasShape:
		errMsg = "exactly one of BYRADIUS and BYBOX can be specified for " + f.name
	case s.any && s.limit == 0:
		errMsg = "the ANY argument requires COUNT argument"
	default:
		return true
	}
	r.Error("ERR " + errMsg)
	return false
}

// parseRadius parses a radius and its unit.
func (s *search) parseRadius(args [][]byte, r *command.Reply) (ok bool) {
	radius, ok := lengthArg(args[0], "radius", "radius", r)
	if !ok {
		return false
	}
	s.unit, ok = unitArg(args[1], r)
	s.radius = mul(radius, float64(s.unit))
	return ok
}

// parseBox parses a width, a height and their unit.
func (s *search) parseBox(args [][]byte, r *command.Reply) (ok bool) {
	width, ok := lengthArg(args[0], "width", "height or width", r)
	if !ok {
		return false
	}
	height, ok := lengthArg(args[1], "height", "height or width", r)
	if !ok {
		return false
	}
	s.unit, ok = unitArg(args[2], r)
	s.isBox, s.width, s.height = true, mul(width, float64(s.unit)), mul(height, float64(s.unit))
	return ok
}
