package catalogtest

import (
	"bytes"
	"hash/crc32"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// tagOf returns the hash tag of a key, if it has one.
func tagOf(key []byte) []byte {
	if _, rest, ok := bytes.Cut(key, []byte("{")); ok {
		if tag, _, ok := bytes.Cut(rest, []byte("}")); ok && len(tag) > 0 {
			return tag
		}
	}
	return key
}

// Router returns a router for the given number of partitions.
func Router(partitions uint32) *routing.Router {
	return &routing.Router{
		Partitions: partitions,
		Slot:       func(key []byte) uint16 { return uint16(crc32.ChecksumIEEE(tagOf(key)) & 16383) },
		Partition:  func(slot uint16) uint32 { return uint32(slot) * partitions / 16384 },
	}
}

// Cluster runs calls on several partitions, as a node would.
type Cluster struct {
	Router *routing.Router
	Stores []*command.Context
}

// NewCluster returns a Cluster with empty stores.
func NewCluster(partitions uint32) *Cluster {
	c := &Cluster{Router: Router(partitions)}
	for p := range partitions {
		c.Stores = append(c.Stores, &command.Context{Store: store.New(1), Now: Now, Partition: p, Partitions: partitions})
	}
	return c
}

// Do executes a call and returns its reply.
func (c *Cluster) Do(call *command.Call) string {
	parts := c.Router.Route(nil, call)
	routing.Gather(call, parts)
	for i := len(parts) - 1; i >= 0; i-- { // out of order on purpose
		parts[i].Call.Run(c.Stores[parts[i].Partition])
		parts[i].Call.Finish()
	}
	return string(call.Wait())
}
