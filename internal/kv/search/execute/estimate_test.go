package execute_test

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestEstimateIsNearTheSizeOfTheIndex(t *testing.T) {
	source := new(rand.PCG)
	random := rand.New(source)
	words := rand.NewZipf(random, 1.3, 1, 50_000)
	for field, value := range map[string]func() string{
		"NUMERIC": func() string { return strconv.Itoa(random.Int()) },
		"TAG":     func() string { return strings.Repeat("shared", 40) + strconv.Itoa(random.IntN(4)) },
		"TEXT": func() string {
			var text strings.Builder
			for range 40 {
				text.WriteString(" word" + strconv.FormatUint(words.Uint64(), 10))
			}
			return text.String()
		},
		"VECTOR FLAT 6 TYPE FLOAT32 DIM 64 DISTANCE_METRIC L2": func() string { return blobOf(append(make([]float64, 63), random.Float64())) },
	} {
		source.Seed(1, 1)
		c := newCluster(t, "i PREFIX 1 doc: SCHEMA f "+field)
		for i := range 8000 {
			c.write("hset", "doc:"+strconv.Itoa(i), "f", value())
			c.write("hset", "other:"+strconv.Itoa(i), "f", "x")
		}
		p := c.partitions[0]
		c.settle()
		c.search("*") // which seals the buffer
		c.spill(p)
		sampling := index.Sampling{
			Definition: c.definition, Bytes: 100 << 10,
			Counts: func(*store.Store, store.Item) bool { return true }, Interrupt: func() error { return nil },
		}
		estimate, err := sampling.Estimate(p.Store)
		require.NoError(t, err)
		require.InEpsilon(t, p.memory.Live, estimate, 0.2, field)
		require.Zero(t, c.volume.BlockingReads.Load())
	}
}
