package vector

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

var benchmarkSpace = Space{768, Float32, Cosine}

func benchmarkVectors(count int) [][]float64 {
	return embeddings(rand.New(rand.NewPCG(1, 2)), benchmarkSpace.Dimensions, count)
}

func BenchmarkDecode(b *testing.B) {
	for _, element := range elements {
		b.Run(element.String(), func(b *testing.B) {
			space := Space{Dimensions: benchmarkSpace.Dimensions, Element: element}
			blob, v := bytes.Repeat([]byte{0x3c}, space.Dimensions*element.Size()), make([]float64, space.Dimensions)
			for b.Loop() {
				if _, err := space.Decode(v, blob); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkRound(b *testing.B) {
	v := benchmarkVectors(1)[0]
	for b.Loop() {
		if err := benchmarkSpace.Round(v); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkAppendCode(b *testing.B) {
	v, code := benchmarkVectors(1)[0], make([]byte, 0, benchmarkSpace.CodeSize())
	b.ReportAllocs()
	for b.Loop() {
		benchmarkSpace.AppendCode(code, v)
	}
}

func BenchmarkDistance(b *testing.B) {
	vectors := benchmarkVectors(2)
	for _, metric := range metrics {
		b.Run(metric.String(), func(b *testing.B) {
			q := Space{benchmarkSpace.Dimensions, Float32, metric}.NewQuery(vectors[0])
			for b.Loop() {
				q.Distance(vectors[1])
			}
		})
	}
}

// The smaller scan fits into the processor's cache, and the larger one does not.
func BenchmarkBounds(b *testing.B) {
	const batch = 256
	vectors := benchmarkVectors(batch)
	q, lower, upper := benchmarkSpace.NewQuery(vectors[0]), make([]float64, batch), make([]float64, batch)
	for _, batches := range []int{1, 400} {
		b.Run(fmt.Sprint(batches*batch), func(b *testing.B) {
			codes, rows := bytes.Repeat(encode(benchmarkSpace, vectors), batches), allRows(batches*batch)
			b.SetBytes(int64(len(codes)))
			for b.Loop() {
				for start := 0; start < len(rows); start += batch {
					q.Bounds(codes, rows[start:start+batch], lower, upper)
				}
			}
		})
	}
}
