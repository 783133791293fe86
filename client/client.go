package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Client is a client for one cluster. It is safe for concurrent use. Create one with [New] or [NewWithOptions].
type Client struct {
	// rpc calls the gRPC API, and rest the HTTP API.
	rpc, rest *http.Client
	scheme    string
	timeout   time.Duration
	login     *login
	route     *route
	services  *services
	picker    *picker // nil without Options.PickNode
	// database is the database that all calls use.
	database uint32
	// interceptors wrap every request.
	interceptors connect.Option
}

// defaultTimeout applies to calls whose context has no deadline.
const defaultTimeout = 10 * time.Second

// Options configure a [Client]. Only Addresses or PickNode is required. Future versions may add fields.
type Options struct {
	// Addresses lists the HTTP address (host:port) of at least one node.
	Addresses []string
	// PickNode is an alternative to Addresses for nodes that are reached through tunnels, such as forwarded ports. All calls go to
	// the host:port that it returns, until one fails there. It is then called with that error, which is nil the first time. If it
	// returns an error, the call ends with it, unless it matches [ErrUnavailable]. It is never called concurrently.
	PickNode func(ctx context.Context, failure error) (address string, err error)
	// User and Password are the client's credentials. An empty User means the default user. The client sends them to
	// Addresses and to the nodes that the cluster advertises. With TLS, it never sends them to a plaintext port.
	User, Password string
	// Credentials is an alternative to User and Password that supports password rotation. It is called before the first
	// request, and again whenever a node rejects the credentials. It is never called concurrently.
	Credentials func(ctx context.Context) (user, password string, err error)
	// TLS enables HTTPS. All calls then go to Addresses, which must point to the HTTPS port (8443) of the nodes or
	// their Service, or to a proxy.
	TLS *tls.Config
	// Header, if set, adds headers such as Authorization to every request. It may be called concurrently. If it returns
	// an error, the request is not sent.
	Header func(ctx context.Context, header http.Header) error
	// Database is the database to use, from 0 to 15. See also [Client.Database].
	Database int
	// Interceptors wrap every request to a node, in order. Use them for tracing (for example with otelconnect), metrics
	// and tests. Each retry is a separate request.
	Interceptors []connect.Interceptor
	// Timeout applies to calls whose context has no deadline. The default is 10 seconds.
	Timeout time.Duration
}

// New returns a client for a cluster, given the HTTP address (host:port) of at least one of its nodes. It does not
// connect until the first call.
func New(addresses ...string) (*Client, error) {
	return NewWithOptions(Options{Addresses: addresses})
}

// NewWithOptions is like [New], but takes [Options].
func NewWithOptions(o Options) (*Client, error) {
	if len(o.Addresses) == 0 && o.PickNode == nil {
		return nil, errors.New("client: no address: specify the host:port of at least one node")
	}
	if len(o.Addresses) > 0 && o.PickNode != nil {
		return nil, errors.New("client: set either Addresses or PickNode, not both")
	}
	for _, a := range o.Addresses {
		if _, _, err := net.SplitHostPort(a); err != nil {
			return nil, fmt.Errorf("client: address %q is not host:port: %w", a, err)
		}
	}
	if o.Timeout < 0 {
		return nil, fmt.Errorf("client: the timeout is %v: use 0 or more", o.Timeout)
	}
	if o.Database < 0 || o.Database >= ring.Databases {
		return nil, fmt.Errorf("client: invalid database %d: use 0 to %d", o.Database, ring.Databases-1)
	}
	l, err := newLogin(&o)
	if err != nil {
		return nil, err
	}
	c := &Client{
		scheme: "http", timeout: cmp.Or(o.Timeout, defaultTimeout), login: l, route: &route{}, database: uint32(o.Database),
		interceptors: connect.WithInterceptors(o.Interceptors...), services: &services{created: map[any]any{}},
	}
	var rpc, rest http.Protocols
	rest.SetHTTP1(true) // which every proxy speaks
	if o.TLS != nil {
		c.scheme = "https"
		rest.SetHTTP2(true)
		rpc = rest
	} else {
		rpc.SetUnencryptedHTTP2(true)
	}
	c.rpc = newHTTPClient(&o, l, rpc)
	c.rest = newHTTPClient(&o, l, rest)
	c.route.init(o.Addresses, o.TLS != nil)
	if o.PickNode != nil {
		c.picker = &picker{pick: o.PickNode}
	}
	return c, nil
}

// Close closes the client's idle connections.
func (c *Client) Close() {
	c.rpc.CloseIdleConnections()
	c.rest.CloseIdleConnections()
}

// Item is a key with its value and metadata.
type Item struct {
	Key   string
	Value []byte
	// Version changes with every write to the key. See [IfVersion].
	Version uint64
	// Expires is when the key expires, or zero if it has no TTL.
	Expires time.Time
	// Type is the key's data type. Value is set only for a [String], [JSON] and [Bloom].
	Type Type
	// Elements holds the elements of a collection, in [Client.DumpAll] and in a [Change]. If Continued is set, they are
	// further elements of the previous item's key.
	Elements  []Element
	Continued bool
}

func itemOf(kv *kvv1.KeyValue) Item {
	return Item{
		Key: string(kv.GetKey()), Value: kv.GetValue(), Version: kv.GetVersion(), Expires: timeOf(kv.GetExpireTime()),
		Type: kv.GetType(), Elements: elementsOf(kv.GetElements()), Continued: kv.GetContinued(),
	}
}

// timeOf converts a timestamp, and returns the zero time for nil.
func timeOf(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}

// Get returns the value of a key, or [ErrNotFound]. It sees every write that was acknowledged before the call.
func (c *Client) Get(ctx context.Context, key string) (Item, error) {
	r, err := call(ctx, c, key, true, &kvv1.GetRequest{Key: []byte(key)}, kvv1connect.KVClient.Get)
	return itemOf(r.GetItem()), err
}

// Put sets the value of a key and returns its new version.
func (c *Client) Put(ctx context.Context, key string, value []byte, options ...PutOption) (version uint64, err error) {
	r, err := call(ctx, c, key, false, putRequest(key, value, append([]PutOption{randomKey()}, options...)), kvv1connect.KVClient.Put)
	return r.GetVersion(), err
}

// Delete removes a key and reports whether it existed.
func (c *Client) Delete(ctx context.Context, key string, options ...DeleteOption) (deleted bool, err error) {
	r, err := call(ctx, c, key, false, deleteRequest(key, append([]DeleteOption{randomKey()}, options...)), kvv1connect.KVClient.Delete)
	return r.GetDeleted(), err
}

// Increment adds delta to a decimal integer and returns the result. A missing key counts as 0. If it fails with
// [ErrOverflow] or [ErrNotAnInteger], the value is unchanged.
func (c *Client) Increment(ctx context.Context, key string, delta int64, options ...IncrementOption) (sum int64, err error) {
	r, err := call(ctx, c, key, false, incrementRequest(key, delta, append([]IncrementOption{randomKey()}, options...)),
		kvv1connect.KVClient.Increment)
	return r.GetValue(), err
}

// Size returns the number of keys in the database.
func (c *Client) Size(ctx context.Context) (uint64, error) {
	r, err := call(ctx, c, "", true, &kvv1.SizeRequest{}, kvv1connect.KVClient.Size)
	return r.GetKeys(), err
}

// Cluster returns the members of the cluster and the leader of each partition. [Client.Topology] returns them in this
// package's own types.
func (c *Client) Cluster(ctx context.Context) (*kvv1.ClusterResponse, error) {
	return call(ctx, c, "", true, &kvv1.ClusterRequest{}, kvv1connect.KVClient.Cluster)
}
