package keyspace

import (
	"bytes"
	"hash/crc32"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/long"
)

// filledBloom returns a filter that has accepted that many items, and the number of items, from 0 on, that it was offered.
func filledBloom(shape bloom.Shape, items int64) (f Bloom, offered int) {
	f = OpenBloom(store.New(1), []byte("k"), store.Item{})
	f.Create(bloom.Head{Shape: shape})
	for ; f.Head().Items < items; offered++ {
		f.Add([]byte(strconv.Itoa(offered)))
	}
	f.Save()
	return f, offered
}

func countPresent(f *Bloom, from, n int) (count int) {
	for i := range n {
		if f.Has([]byte(strconv.Itoa(from + i))) {
			count++
		}
	}
	return count
}

// All layers are full. A rate that is a power of two leaves the smallest margin.
func TestBloomKeepsItsItemsAndItsRate(t *testing.T) {
	for _, test := range []struct {
		rate                       float64
		capacity, expansion, items int64
	}{
		{0.5, 10_000, 0, 10_000}, {1.0 / 16, 50_000, 0, 50_000}, {1.0 / 128, 50_000, 0, 50_000}, {1.0 / 1024, 50_000, 0, 50_000},
		{0.01, 1, 0, 1}, {0.01, 100, 0, 100},
		{0.01, 100, 2, 25_500}, {1.0 / 128, 1, 2, 1<<14 - 1}, {1.0 / 16, 50, 1, 50 * bloom.MaxLayers}, {1.0 / 512, 500, 10, 55_500},
	} {
		shape := bloom.Shape{Capacity: test.capacity, Expansion: test.expansion, Precision: bloom.PrecisionFor(test.rate)}
		f, offered := filledBloom(shape, test.items)
		require.Equal(t, test.items, shape.Last(test.items).Total.Capacity)
		require.Equal(t, offered, countPresent(&f, 0, offered), "%+v", test)
		probes := int(long.Pick(500.0, 20_000) / test.rate)
		rate := float64(countPresent(&f, offered, probes)) / float64(probes)
		t.Logf("%+v: %.2f of the rate", test, rate/test.rate)
		require.Less(t, rate, test.rate, "%+v", test)
	}
}

func TestBloomTakesAboutTwelveBitsPerItemAtOnePercent(t *testing.T) {
	const items = 300_000
	shape := bloom.Shape{Capacity: items, Expansion: 2, Precision: bloom.PrecisionFor(0.01)}
	empty, _ := filledBloom(shape, 0)
	f, _ := filledBloom(shape, items/20)
	require.Zero(t, f.MissingBlocks(0))
	require.InDelta(t, 12.5, float64(8*(f.st.MemoryBytes()-empty.st.MemoryBytes()))/items, 1)
}

// Stored filters lose their items if the sizes or the hashes change.
func TestBloomBitsNeverChange(t *testing.T) {
	sum := crc32.NewIEEE()
	for _, rate := range []float64{0.9, 0.01, 1.0 / 64, 1e-6, bloom.MinRate} {
		f, _ := filledBloom(bloom.Shape{Capacity: 7, Expansion: 3, Precision: bloom.PrecisionFor(rate)}, 3000)
		sum.Write(bytes.Join(f.Parts(), nil))
	}
	require.Equal(t, uint32(0x2d04fa0f), sum.Sum32())
}

// FuzzBloomEncoding checks that whatever bloom.Decode accepts is a working filter.
func FuzzBloomEncoding(f *testing.F) {
	sample, _ := filledBloom(bloom.Shape{Capacity: 1, Expansion: 2, Precision: 4}, 3)
	f.Add(bytes.Join(sample.Parts(), nil))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		head, blocks, err := bloom.Decode(encoded)
		if err != nil {
			return
		}
		filter := OpenBloom(store.New(1), nil, store.Item{})
		filter.Create(head, blocks...)
		require.Equal(t, encoded, bytes.Join(filter.Parts(), nil))
		_, full := filter.Add(encoded)
		require.NotEqual(t, full, filter.Has(encoded))
		_, _, err = bloom.Decode(bytes.Join(filter.Parts(), nil))
		require.NoError(t, err)
	})
}
