package geo_test

import (
	"testing"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

func TestSearchRequiresOneCenterAndShape(t *testing.T) {
	const syntax = "-ERR syntax error"
	catalogtest.Script(t,
		"GEOADD k -73.98 40.76 a", ":1",
		"GEOSEARCH k FROMLONLAT 0 0 FROMMEMBER a BYRADIUS 1 km", syntax,
		"GEOSEARCH k FROMMEMBER a FROMLONLAT 0 0 BYRADIUS 1 km", syntax,
		"GEOSEARCH k FROMMEMBER a BYRADIUS 1 km BYBOX 1 1 km", syntax,
		"GEOSEARCH k FROMMEMBER a BYBOX 1 1 km BYRADIUS 1 km", syntax,
		"GEOSEARCH k FROMMEMBER b BYRADIUS 1 km FROMMEMBER a", "*1 $1 a",
		"GEOSEARCH k BYRADIUS 1 km BYRADIUS 2 km", "-ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for GEOSEARCH",
		"GEOSEARCH k FROMMEMBER a ASC WITHDIST ASC", "-ERR exactly one of BYRADIUS and BYBOX can be specified for GEOSEARCH",
	)
}

// Unsorted results list the center cell first and then its neighbors, as in Redis.
func TestUnsortedOrderMatchesRedis(t *testing.T) {
	catalogtest.Script(t,
		"GEOADD k 45 65 near -135 85 beyond", ":2",
		"GEORADIUSBYMEMBER k near 5009431 m", "*2 $4 near $6 beyond",
		"GEORADIUSBYMEMBER k beyond 5009431 m", "*2 $6 beyond $4 near",
	)
}
