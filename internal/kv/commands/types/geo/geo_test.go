package geo

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestTrigonometryIsAccurate(t *testing.T) {
	for x := -math.Pi; x <= math.Pi; x += 0.001 {
		require.InDelta(t, math.Sin(x), sine(x), 5e-16, x)
		if math.Abs(x) <= math.Pi/2 {
			require.InDelta(t, math.Cos(x), cosine(x), 5e-16, x)
		}
	}
	for x := 0.0; x <= 1; x += 0.0001 {
		require.InEpsilon(t, 1+math.Asin(x), 1+arcSine(x), 1e-15, x)
	}
}

// Searching only the covering spans must find as many members as testing every member.
func TestSearchMatchesFullScan(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	anywhere := func() point {
		p := point{r.Float64()*2*maxLongitude - maxLongitude, r.Float64()*2*maxLatitude - maxLatitude}
		switch r.IntN(6) { // edges and corners
		case 0:
			p.longitude = math.Copysign(maxLongitude, p.longitude)
		case 1:
			p.latitude = math.Copysign(maxLatitude, p.latitude)
		case 2:
			return point{math.Copysign(maxLongitude, p.longitude), math.Copysign(maxLatitude, p.latitude)}
		}
		return p
	}
	set := keyspace.OpenSortedSet(store.New(1), []byte("k"), store.Item{})
	for i := range 2000 {
		set.Put([]byte{byte(i), byte(i >> 8)}, float64(anywhere().score(maxLatitude)))
	}
	maxMatches := 0
	for range 500 {
		a := area{center: anywhere(), radius: math.Exp(r.Float64() * math.Log(math.Pi*earthRadius))}
		if a.isBox = r.IntN(2) == 0; a.isBox {
			a.width, a.height = a.radius, a.radius*r.Float64()
		}
		want, contains := 0, a.test()
		set.Each(0, func(_ []byte, score float64) bool {
			_, ok := contains(pointOf(score))
			if !a.isBox { // its test takes a shortcut
				ok = distance(a.center, pointOf(score)) <= a.radius
			}
			if ok {
				want++
			}
			return true
		})
		require.Len(t, a.find(new(command.Context), &set, 0), want, "%+v", a)
		maxMatches = max(maxMatches, want)
	}
	require.Greater(t, maxMatches, 1000)
}
