package client

import (
	"context"
	"errors"
	"fmt"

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

// findDatabase checks, before the first call, that all nodes support databases other than 0. Older nodes would apply
// the call to database 0.
func (c *Client) findDatabase(ctx context.Context) error {
	if c.database == 0 || c.route.databases.Load() {
		return nil
	}
	cluster, err := c.Database(0).Cluster(ctx)
	switch {
	case errors.Is(err, ErrPermissionDenied): // the user may not check, so proceed
	case err != nil:
		return fmt.Errorf("find database %d: %w", c.database, err)
	case cluster.GetDatabases() <= 1:
		return &failure{kind: ErrUnavailable, says: "databases above 0 require all nodes to run a version that supports them"}
	}
	c.route.databases.Store(true)
	return nil
}
