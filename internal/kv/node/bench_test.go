package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// BenchmarkSubmit measures commands from Submit to their reply on a single node: routing, proposal, log write,
// fdatasync and apply for SET; lease check and lookup for GET. The batch size is the pipeline depth.
func BenchmarkSubmit(b *testing.B) {
	nodes := []*testNode{startNodeOnDisk(b, "n1")}
	publish(b, testMap(nodes, 64, 1), nodes...)
	waitReady(b, nodes...)
	for _, name := range []string{"SET", "GET"} {
		for _, batch := range []int{1, 16, 256} {
			b.Run(fmt.Sprintf("%s/batch=%d", name, batch), func(b *testing.B) { benchmarkSubmit(b, nodes[0], name, batch) })
		}
	}
}

func benchmarkSubmit(b *testing.B, s *testNode, name string, batch int) {
	const keys = 1 << 10
	value := make([]byte, 256)
	args := make([][][]byte, keys)
	for i := range args {
		key := fmt.Appendf(nil, "key:%012d", i)
		if name == "SET" {
			args[i] = [][]byte{[]byte("SET"), key, value}
		} else {
			args[i] = [][]byte{[]byte("GET"), key}
		}
	}
	spec := catalog.Commands.Executable(args[0])
	calls := make([]*command.Call, batch)
	for i := range calls {
		calls[i] = command.NewCall(spec, args[i], 2)
	}
	if name == "GET" {
		for i := range args {
			require.Equal(b, "+OK\r\n", s.do("SET", string(args[i][1]), string(value)))
		}
	}
	b.ReportAllocs()
	next := 0
	for b.Loop() {
		for _, c := range calls {
			c.Reset(spec, args[next%keys], 2)
			next++
		}
		s.node.Submit(calls)
		for _, c := range calls {
			if reply := c.Wait(); reply[0] == '-' {
				b.Fatalf("%s", reply)
			}
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batch), "ns/command")
}

// BenchmarkCrossPartition measures an atomic read and an atomic write of four partitions on a single node.
func BenchmarkCrossPartition(b *testing.B) {
	s := startCluster(b, 1, 4, 1)[0]
	for _, line := range []string{"MSET a 1 b 2 c 3 d 4", "MGET a b c d"} {
		b.Run(line[:4], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				c := s.newCall(strings.Fields(line)...)
				c.Atomic = c.Spec.IsAtomicOnRequest(c.Args)
				if reply := s.submit(c); reply[0] == '-' {
					b.Fatal(reply)
				}
			}
		})
	}
}
