package client

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Database returns a client for the database with the given number, from 0 to 15. It shares connections with c, so
// closing either client closes both.
func (c *Client) Database(number int) *Client {
	other := *c
	other.database = saturated(number) // nodes reject numbers that are out of range
	return &other
}

// stored returns the internal key name, which determines the key's partition.
func (c *Client) stored(key string) string {
	if c.database == 0 && !c.route.whole.Load() || key == "" {
		return key
	}
	return string(ring.Whole.AppendStoredKey(nil, int(c.database), []byte(key)))
}

// about sets a request's database to the client's, and returns the request.
func about[M proto.Message](c *Client, request M) M {
	if c.database > 0 {
		m := request.ProtoReflect()
		if field := m.Descriptor().Fields().ByName("database"); field != nil {
			m.Set(field, protoreflect.ValueOfUint32(c.database))
		}
	}
	return request
}
