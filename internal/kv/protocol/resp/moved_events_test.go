package resp

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

func TestTheFirstEventOfANewLeaderIsDelivered(t *testing.T) {
	all := &topology.Topology{
		Nodes: []topology.Endpoint{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}}, Ranges: []topology.SlotRange{{Last: ring.Slots - 1}},
	}
	c := &conn{server: New(Options{Backend: newFakeBackend()}), remote: "10.0.0.1:1"}
	const topic = "__keyevent@0__:set"
	answer := func(slots slotSet) [][]byte {
		r := command.Reply{Proto: 2}
		r.Bulk(slots.encode())
		return [][]byte{r.Buf}
	}
	var e movedEvents
	e.add(claimKeyOf(c, topic), all)
	e.update(all, e.claimKeys(all), map[cluster.NodeID][][]byte{"b": answer(nil), "c": answer(slotSet{{Last: 1}})})

	for from, want := range map[cluster.NodeID]bool{"b": true, "c": false, "d": false} {
		require.Equal(t, want, e.delivers(c, from, []byte(topic), []byte("k")), "from %s", from)
	}
}
