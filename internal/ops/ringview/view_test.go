package ringview

import (
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestViewCoversWholeRing(t *testing.T) {
	v := New(targettest.Observe(5, 64, 3))
	var owns float64
	var leads, replicas, points int
	var led uint64
	for _, n := range v.Nodes {
		owns, leads, replicas, led, points = owns+n.Owns, leads+n.Leads, replicas+n.Replicas, led+n.LedKeys, points+len(n.Points)
		for _, at := range n.Points {
			require.True(t, at >= 0 && at < 1)
		}
	}
	require.InDelta(t, 1, owns, 1e-9)
	require.Equal(t, 64, leads)
	require.Equal(t, 3*64, replicas)
	require.Equal(t, 5*128, points)
	require.Equal(t, v.Keys, led)
	require.Equal(t, 16383, v.Partitions[63].LastSlot)
	for _, p := range v.Partitions {
		require.Equal(t, p.Leader, p.Replicas[0], "the leader is listed first")
	}
}

func TestSVGHasArcPerReplica(t *testing.T) {
	for _, shape := range []struct{ nodes, partitions, copies int }{{1, 1, 1}, {3, 64, 3}, {20, 256, 2}} {
		o := targettest.Observe(shape.nodes, shape.partitions, shape.copies)
		o.Name = `a <cluster> & "more"`
		svg := New(o).SVG()
		for decoder := xml.NewDecoder(strings.NewReader(svg)); ; {
			_, err := decoder.Token()
			if errors.Is(err, io.EOF) {
				break
			}
			require.NoError(t, err)
		}
		require.Equal(t, shape.partitions*shape.copies, strings.Count(svg, "<title>partition "))
		require.NotContains(t, svg, "NaN")
		require.NotContains(t, svg, "<cluster>")
	}
}

func TestTerminalShowsLeadersAndDownNodes(t *testing.T) {
	o := targettest.Observe(3, 64, 3)
	targettest.SetDown(o, "n2")
	var b strings.Builder
	require.NoError(t, New(o).Terminal(&b, false))
	picture, table, _ := strings.Cut(b.String(), "the test cluster")
	require.Contains(t, picture, "A")
	require.NotContains(t, picture, "B", "an unreachable node is not shown as a leader")
	require.Contains(t, picture, "?", "partitions without a leader")
	require.Regexp(t, `B  n2 +DOWN +128`, table)
	require.NotContains(t, b.String(), "\x1b")
	b.Reset()
	require.NoError(t, New(o).Terminal(&b, true))
	require.Contains(t, b.String(), "\x1b[31mA\x1b[0m")
}

func TestSplitPartitionHasTwoHalfArcs(t *testing.T) {
	o := targettest.Observe(3, 4, 3)
	before := New(o)
	targettest.Split(o, 1)
	v := New(o)
	require.Equal(t, before.Keys, v.Keys)
	require.Len(t, v.Partitions, 5)
	require.Equal(t, []int{4096, 6143}, []int{v.Partitions[1].FirstSlot, v.Partitions[1].LastSlot})
	require.Equal(t, []int{6144, 8191}, []int{v.Partitions[4].FirstSlot, v.Partitions[4].LastSlot})
	require.Contains(t, v.SVG(), "partition 4, slots 6144-8191, 50 keys")

	v.Partitions[4].Leader = ""
	var b strings.Builder
	require.NoError(t, v.Terminal(&b, false))
	picture := strings.Split(b.String(), "\n")
	require.Contains(t, picture[19], "?", "at the bottom")
	require.NotContains(t, picture[1], "?", "at the top")
}
