package admin

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/nodehttp"
	"github.com/ringkv/ringkv/internal/pki"
)

// Client implements cluster.Admin for a remote node. It does not trust the address, where any server may respond, so it never quotes a
// response that is not from a node (see remoteError).
type Client struct{ caller nodehttp.Caller }

var (
	_ cluster.Admin          = (*Client)(nil)
	_ cluster.KeyInspector   = (*Client)(nil)
	_ cluster.MapInspector   = (*Client)(nil)
	_ cluster.StateInspector = (*Client)(nil)
	_ cluster.UserAdmin      = (*Client)(nil)
)

// NewClient returns a client for the peer port at address (host:port). Calls are bounded by their context, and dialing
// times out after two seconds.
func NewClient(address string) *Client { return NewTLSClient(address, nil, nil) }

// NewTLSClient is like NewClient but uses TLS, unless config is nil. It calls config (see pki.ClientConfig) for every connection. If
// the node does not support TLS, the client falls back to plaintext only if plain is not nil and returns true.
func NewTLSClient(address string, config func() *tls.Config, plain func() bool) *Client {
	dial := func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
	}
	return newClient(address, "/admin/", dial, config, plain)
}

const dialTimeout = 2 * time.Second

// newClient returns a client for the calls under prefix of the node named address. It calls dial for each connection.
func newClient(address, prefix string, dial func(context.Context) (net.Conn, error), config func() *tls.Config, plain func() bool) *Client {
	t := &http.Transport{
		MaxIdleConnsPerHost: 2, IdleConnTimeout: 30 * time.Second,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
	}
	scheme := "http"
	if config != nil {
		scheme = "https"
		t.DialTLSContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, 2*dialTimeout)
			defer cancel()
			return pki.Dial(ctx, dial, config(), plain != nil && plain())
		}
	}
	return &Client{nodehttp.Caller{
		URL: scheme + "://" + address + prefix, Transport: t, MinCompressBytes: minCompressBytes, Refusal: remoteError,
	}}
}

// Close drops idle connections.
func (c *Client) Close() { c.caller.Close() }

// Status implements cluster.Admin.
func (c *Client) Status(ctx context.Context) (*cluster.NodeStatus, error) {
	return fetchJSON[cluster.NodeStatus](ctx, c, http.MethodGet, "status", nil)
}

// Key implements cluster.KeyInspector. The key may contain arbitrary bytes.
func (c *Client) Key(ctx context.Context, key []byte) (*cluster.KeyStatus, error) {
	return fetchJSON[cluster.KeyStatus](ctx, c, http.MethodGet, "key?key="+url.QueryEscape(string(key)), nil)
}

// HotKeys implements cluster.HotKeyInspector.
func (c *Client) HotKeys(ctx context.Context) (keys []cluster.HotKey, err error) {
	err = c.do(ctx, http.MethodGet, "hot-keys", nil, &keys)
	return keys, err
}

// PartitionState implements cluster.StateInspector.
func (c *Client) PartitionState(ctx context.Context, partition uint32) (*cluster.StateStatus, error) {
	return fetchJSON[cluster.StateStatus](ctx, c, http.MethodGet, fmt.Sprintf("state?partition=%d", partition), nil)
}

// ClusterMap implements cluster.MapInspector.
func (c *Client) ClusterMap(ctx context.Context) (*cluster.Map, error) {
	var verbatim struct {
		*cluster.Map `display:"-"` // it is published again, so its texts must not be shortened
	}
	verbatim.Map = &cluster.Map{}
	if err := c.do(ctx, http.MethodGet, "map", nil, &verbatim); err != nil {
		return nil, err
	}
	return verbatim.Map, nil
}

// PublishMap implements cluster.Admin.
func (c *Client) PublishMap(ctx context.Context, m *cluster.Map) error {
	return c.do(ctx, http.MethodPost, "map", m, nil)
}

// HintAddresses implements cluster.Admin.
func (c *Client) HintAddresses(ctx context.Context, r cluster.HintAddresses) error {
	return c.do(ctx, http.MethodPost, "hint-addresses", r, nil)
}

// CreateReplica implements cluster.Admin.
func (c *Client) CreateReplica(ctx context.Context, r cluster.CreateReplica) error {
	return c.do(ctx, http.MethodPost, "create-replica", r, nil)
}

// ChangeConfig implements cluster.Admin.
func (c *Client) ChangeConfig(ctx context.Context, r cluster.ChangeConfig) error {
	return c.do(ctx, http.MethodPost, "change-config", r, nil)
}

// TransferLeader implements cluster.Admin.
func (c *Client) TransferLeader(ctx context.Context, r cluster.TransferLeader) error {
	return c.do(ctx, http.MethodPost, "transfer-leader", r, nil)
}

// ChangeLayout implements cluster.Admin.
func (c *Client) ChangeLayout(ctx context.Context, r cluster.ChangeLayout) error {
	return c.do(ctx, http.MethodPost, "change-layout", r, nil)
}

// SplitPartition implements cluster.Admin.
func (c *Client) SplitPartition(ctx context.Context, r cluster.SplitPartition) error {
	return c.do(ctx, http.MethodPost, "split-partition", r, nil)
}

// RemoveReplica implements cluster.Admin.
func (c *Client) RemoveReplica(ctx context.Context, r cluster.RemoveReplica) error {
	return c.do(ctx, http.MethodPost, "remove-replica", r, nil)
}

// ForceSoleVoter implements cluster.Admin.
func (c *Client) ForceSoleVoter(ctx context.Context, r cluster.SoleVoter) error {
	return c.do(ctx, http.MethodPost, "force-sole-voter", r, nil)
}

// Drain implements cluster.Admin.
func (c *Client) Drain(ctx context.Context) error {
	return c.do(ctx, http.MethodPost, "drain", struct{}{}, nil)
}

// UsersStatus implements cluster.UserAdmin.
func (c *Client) UsersStatus(ctx context.Context) (*cluster.UsersStatus, error) {
	return fetchJSON[cluster.UsersStatus](ctx, c, http.MethodGet, "users", nil)
}

// ChangeUsers implements cluster.UserAdmin.
func (c *Client) ChangeUsers(ctx context.Context, r cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	return fetchJSON[cluster.UsersStatus](ctx, c, http.MethodPost, "users", r)
}

func (c *Client) do(ctx context.Context, method, name string, body, into any) error {
	if err := c.caller.Call(ctx, method, name, body, into); err != nil {
		return err
	}
	sanitize(reflect.ValueOf(into), maxText)
	return nil
}

func fetchJSON[A any](ctx context.Context, c *Client, method, name string, body any) (*A, error) {
	a := new(A)
	if err := c.do(ctx, method, name, body, a); err != nil {
		return nil, err
	}
	return a, nil
}

// remoteError reconstructs a node's error so that errors.Is works on it. Other servers also return JSON errors, so a
// node is recognized by its Accept-Encoding response header.
func remoteError(resp *http.Response, body []byte) error {
	var e errorBody
	if !acceptsGzip(resp.Header) || json.Unmarshal(body, &e) != nil || e.Error == "" {
		return nodehttp.NotANode(resp)
	}
	if e.Problem != nil {
		sanitize(reflect.ValueOf(e.Problem), maxText)
		return e.Problem
	}
	text := sanitizeText(e.Error, maxMessage)
	for _, k := range errorKinds {
		if k.name == e.Kind {
			return &kindError{text: text, kind: k.err}
		}
	}
	return errors.New(text)
}

// kindError is a remote error's message together with the sentinel error that it wraps.
type kindError struct {
	text string
	kind error
}

func (e *kindError) Error() string { return e.text }
func (e *kindError) Unwrap() error { return e.kind }

// Strings from a node end up in logs, conditions and terminals, so their length in bytes is limited.
const (
	maxText = 256
	// maxMessage is the limit for errors, which may quote a URL and an object store's response before the remedy.
	maxMessage = 4096
)

// sanitize truncates the strings of a response to limit and makes them printable. Fields tagged `display:"long"` use
// the limit maxMessage. Fields tagged `display:"-"` and valid layouts are machine-readable data, and are left unchanged.
func sanitize(v reflect.Value, limit int) {
	switch v.Kind() {
	case reflect.Pointer:
		sanitize(v.Elem(), limit) // nil yields the zero Value, which is ignored
	case reflect.Struct:
		for i := range v.NumField() {
			switch v.Type().Field(i).Tag.Get("display") {
			case "-":
			case "long":
				sanitize(v.Field(i), maxMessage)
			default:
				sanitize(v.Field(i), limit)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			sanitize(v.Index(i), limit)
		}
	case reflect.String:
		if v.Type() != reflect.TypeFor[ring.Layout]() || !ring.Layout(v.String()).IsKnown() {
			v.SetString(sanitizeText(v.String(), limit))
		}
	}
}

// sanitizeText truncates a string to limit bytes and replaces unprintable characters.
func sanitizeText(s string, limit int) string {
	const more = "..."
	if len(s) > limit {
		end := limit - len(more)
		for !utf8.RuneStart(s[end]) && end > 0 {
			end--
		}
		s = s[:end] + more
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, s)
}
