package command_test

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// BenchmarkCollections runs commands on 200 collections of 100 elements without a node, with SET and GET on as many keys for
// comparison. Collections of 10 elements are packed into their key's record.
func BenchmarkCollections(b *testing.B) {
	const elements = 20_000
	element := func(prefix string, i int) []byte { return fmt.Appendf(nil, "%s%012d", prefix, i) }
	works := []struct {
		name, prefix string
		args         func(key []byte) [][]byte // the arguments after the key
	}{
		{"SET", "text", func([]byte) [][]byte { return [][]byte{randomValue()} }},
		{"GET", "text", func([]byte) [][]byte { return nil }},
		{"HSET", "hash", func(key []byte) [][]byte { return [][]byte{key, randomValue()} }},
		{"HGET", "hash", func(key []byte) [][]byte { return [][]byte{key} }},
		{"LPUSH", "list", func([]byte) [][]byte { return [][]byte{randomValue()} }},
		{"LRANGE", "list", func([]byte) [][]byte { return [][]byte{[]byte("0"), []byte("9")} }},
		{"LPOP", "list", func([]byte) [][]byte { return nil }},
		{"SADD", "set:", func([]byte) [][]byte { return [][]byte{randomValue()} }},
		{"ZADD", "zset", func(key []byte) [][]byte { return [][]byte{fmt.Append(nil, 100_000+rand.IntN(900_000)), key} }},
		{"ZRANGE", "zset", func([]byte) [][]byte { return [][]byte{[]byte("0"), []byte("9")} }},
		{"HSET", "few:", func(key []byte) [][]byte { return [][]byte{key, randomValue()} }},
		{"ZADD", "few:", func(key []byte) [][]byte { return [][]byte{fmt.Append(nil, 100_000+rand.IntN(900_000)), key} }},
	}
	c, r := catalogtest.NewContext(), new(command.Reply)
	for _, w := range works {
		spec := catalog.Commands.Lookup([]byte(w.name))
		calls := make([][][]byte, elements)
		for i, at := range rand.Perm(elements) {
			key := element(w.prefix, at)
			name := key
			switch w.prefix {
			case "text":
			case "few:":
				name = append([]byte(w.name), key[:len(key)-1]...)
			default:
				name = key[:len(key)-2]
			}
			calls[i] = append([][]byte{[]byte(w.name), name}, w.args(key)...)
		}
		for i := range calls {
			if spec.IsWrite() && w.name != "LPOP" {
				r.Reset()
				spec.Run(c, calls[i], r)
				require.False(b, r.IsError(), "%s", r.Buf)
			}
		}
		b.Run(w.name+"/"+w.prefix, func(b *testing.B) {
			b.ReportAllocs()
			before := cpuTime(b)
			for i := range b.N {
				args := calls[i%len(calls)]
				if spec.IsWrite() && len(args) > 2 && w.name != "ZADD" { // write a new element
					binary.BigEndian.PutUint64(args[len(args)-1], rand.Uint64())
				}
				r.Reset()
				spec.Run(c, args, r)
			}
			b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

func randomValue() []byte { return fmt.Appendf(nil, "%016x", rand.Uint64()) }

// cpuTime returns the CPU time used by the test in nanoseconds, which barely depends on other load on the
// machine.
func cpuTime(b *testing.B) int64 {
	var used syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return used.Utime.Nano() + used.Stime.Nano()
}
