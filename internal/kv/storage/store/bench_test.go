package store

import (
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func benchKey(b []byte, i int) []byte { return fmt.Appendf(b[:0], "key:%012d", i) }

func filledStore(keys, valueBytes int) *Store {
	s := New(1)
	key, value := make([]byte, 0, 16), make([]byte, valueBytes)
	for i := range keys {
		key = benchKey(key, i)
		s.Set(key, value, 0)
	}
	return s
}

// TestMemoryPerKey checks that a 16-byte key with a 64-byte value uses less memory than in Redis (170 to 176 bytes),
// with one partition and with 64.
func TestMemoryPerKey(t *testing.T) {
	const keys = 200_000
	for _, partitions := range []int{1, 64} {
		runtime.GC()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		stores := make([]*Store, partitions)
		for i := range stores {
			stores[i] = New(uint64(i))
		}
		key, value := make([]byte, 0, 16), make([]byte, 64)
		for i := range keys {
			key = benchKey(key, i)
			stores[ring.Partition(ring.Slot(key), partitions)].Set(key, value, 0)
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		var held int64
		for _, s := range stores {
			held += s.MemoryBytes()
		}
		heap := int64(after.HeapAlloc) - int64(before.HeapAlloc)
		t.Logf("%d partitions: %d bytes per key reported, %d on the heap", partitions, held/keys, heap/keys)
		require.Less(t, held/keys, int64(130))
		require.InEpsilon(t, heap, held, 0.03, "MemoryBytes should match the heap growth")
		runtime.KeepAlive(stores)
	}
}

func BenchmarkGet(b *testing.B) {
	for _, keys := range []int{1000, 1_000_000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			s := filledStore(keys, 64)
			key := make([]byte, 0, 16)
			rng := rand.New(rand.NewPCG(1, 1))
			b.ReportAllocs()
			for b.Loop() {
				key = append(key[:0], "key:000000000000"...)
				n := rng.IntN(keys)
				for i := 15; n > 0; i, n = i-1, n/10 {
					key[i] = byte('0' + n%10)
				}
				if _, ok := s.Get(key); !ok {
					b.Fatal("missing")
				}
			}
		})
	}
}

func BenchmarkSet(b *testing.B) {
	for name, sizes := range map[string][]int{"SameSize": {64}, "OtherSize": {64, 80, 48, 120}} {
		b.Run(name, func(b *testing.B) {
			const keys = 1_000_000
			s := filledStore(keys, 64)
			key, value := make([]byte, 16), make([]byte, 128)
			copy(key, "key:")
			rng := rand.New(rand.NewPCG(1, 1))
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				n := rng.IntN(keys)
				for j := 15; j > 3; j, n = j-1, n/10 {
					key[j] = byte('0' + n%10)
				}
				s.Set(key, value[:sizes[i%len(sizes)]], 0)
			}
			b.ReportMetric(float64(s.MemoryBytes())/float64(s.Bytes()), "held/live")
		})
	}
}

// BenchmarkLongestSet reports the CPU time of the slowest of a million insertions, which is the longest pause that one
// insertion can cause.
func BenchmarkLongestSet(b *testing.B) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for b.Loop() {
		s := New(1)
		key, value := make([]byte, 0, 16), make([]byte, 64)
		var longest int64
		for i := range 1_000_000 {
			key = benchKey(key, i)
			start := threadNanos(b)
			s.Set(key, value, 0)
			longest = max(longest, threadNanos(b)-start)
		}
		b.ReportMetric(float64(longest)/1000, "longest-µs")
	}
}

func BenchmarkSnapshot(b *testing.B) {
	s := filledStore(1_000_000, 64)
	b.Run("Freeze", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			s.Snapshot().Release()
		}
	})
	b.Run("Write", func(b *testing.B) {
		p := s.Snapshot()
		defer p.Release()
		for b.Loop() {
			n, err := p.WriteTo(io.Discard)
			if err != nil {
				b.Fatal(err)
			}
			b.SetBytes(n)
		}
	})
	b.Run("Restore", func(b *testing.B) {
		p := s.Snapshot()
		defer p.Release()
		for b.Loop() {
			r, w := io.Pipe()
			go func() {
				_, err := p.WriteTo(w)
				w.CloseWithError(err)
			}()
			if err := New(0).Restore(r); err != nil {
				b.Fatal(err)
			}
		}
	})
}

func threadNanos(b *testing.B) int64 {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		b.Fatal(err)
	}
	return t.Nano()
}
