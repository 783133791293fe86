package hashes_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

func TestHRandFieldOptions(t *testing.T) {
	catalogtest.Script(t,
		"HRANDFIELD h", "$-1",
		"HRANDFIELD h 5", "*0",
		"HSET h a 1", ":1",
		"HRANDFIELD h", "$1 a",
		"HRANDFIELD h 0", "*0",
		"HRANDFIELD h 2 withvalues", "*2 $1 a $1 1",
		"HRANDFIELD h -2 WITHVALUES", "*4 $1 a $1 1 $1 a $1 1",
		"HRANDFIELD h x", "-ERR value is not an integer or out of range",
		"HRANDFIELD h 1 VALUES", "-ERR syntax error",
		"HRANDFIELD h 1 WITHVALUES x", "-ERR syntax error",
		"HRANDFIELD h 4611686018427387904 WITHVALUES", "-ERR value is out of range",
	)
}

// Fields must be equally likely, regardless of the count and of how many other fields have expired.
func TestHRandFieldIsUniform(t *testing.T) {
	const live = 40
	for _, expired := range []int{0, 30, 300} {
		c := catalogtest.NewContext()
		for i := range expired {
			catalogtest.Run(t, c, "HSETEX", "h", "PX", "1", "FIELDS", "1", fmt.Sprint("over", i), "v")
		}
		for i := range live {
			catalogtest.Run(t, c, "HSET", "h", fmt.Sprint("field", i), "v")
		}
		c.Now += 2
		for _, count := range []int{-5, 1, 5, 30} {
			const rounds = 1600 // single draws then miss a field about once in 10^16 runs
			drawn, n := map[string]int{}, max(count, -count)
			for range rounds {
				reply := strings.Fields(catalogtest.Run(t, c, "HRANDFIELD", "h", fmt.Sprint(count)))
				require.Len(t, reply, 1+2*n)
				once := map[string]bool{}
				for i := 2; i < len(reply); i += 2 {
					drawn[reply[i]]++
					once[reply[i]] = true
				}
				if count > 0 {
					require.Len(t, once, n)
				}
			}
			require.Len(t, drawn, live)
			wanted := float64(rounds*n) / live
			for field, times := range drawn {
				// Allow eight standard deviations, for a false failure rate of about 1 in 10^13.
				require.InDelta(t, wanted, times, 8*math.Sqrt(wanted), "%s of %d, %d over", field, count, expired)
			}
		}
	}
}
