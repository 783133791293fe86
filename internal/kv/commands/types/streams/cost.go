package streams

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// deliveryBytes is the memory for the delivery of an entry besides its fields: their framing in the reply, and its pending entry.
const deliveryBytes = 200

func readGroupCost(st *store.Store, args [][]byte) (total command.Cost) {
	c := &command.Context{Store: st}
	x, ok := parseReadArgs(c, args, new(command.Reply))
	if !ok {
		return total
	}
	count := int64(math.MaxInt64)
	if x.count > 0 {
		count = int64(x.count)
	}
	for i, key := range x.keys {
		total.Memory += deliveryCost(c, key, x.group, count, func(s *keyspace.Stream, g *keyspace.Group) (n int64) {
			if x.claims || !isUndeliveredID(x.ids[i]) {
				n = int64(s.NumPending(g))
			}
			if isUndeliveredID(x.ids[i]) {
				n += int64(s.Len() - s.CountBefore(g.Last, true))
			}
			return n
		})
	}
	return total
}

func autoClaimCost(st *store.Store, args [][]byte) command.Cost {
	count := int64(0)
	for i := 6; i+1 < len(args); i++ {
		if command.Is(args[i], "COUNT") {
			count, _ = command.ParseInt(args[i+1])
		}
	}
	pending := func(s *keyspace.Stream, g *keyspace.Group) int64 { return int64(s.NumPending(g)) }
	return command.Cost{Memory: deliveryCost(&command.Context{Store: st}, args[1], args[2], count, pending)}
}

// deliveryCost returns the memory for delivering up to count of the entries that are available to a group.
func deliveryCost(c *command.Context, key, group []byte, count int64, available func(*keyspace.Stream, *keyspace.Group) int64) int64 {
	const fewEntries = 1000
	if count <= fewEntries {
		return 0
	}
	s, g, ok := openGroup(c, key, group, "", new(command.Reply))
	if !ok {
		return 0
	}
	count = min(count, available(&s, &g), int64(s.Len()))
	if count <= fewEntries {
		return 0
	}
	it, _ := c.Store.Get(key)
	const replyGrowth = 3
	size := count * (deliveryBytes/replyGrowth + c.Store.LogicalSizeOf(key, it)/int64(s.Len()))
	return replyGrowth * min(size, command.MaxStreamReadBytes)
}
