package apiclient

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// connect returns a Go client for the nodes of the target, or for the endpoint. Before that leaves a node, it calls failed, whose error
// ends the call.
func (c *Client) connect(failed func(ctx context.Context, failure error) error) (*client.Client, error) {
	var login atomic.Pointer[respclient.Login]
	pickNode := func(ctx context.Context, failure error) (string, error) {
		if failure != nil {
			if err := failed(ctx, detailsOf(failure)); err != nil {
				return "", err
			}
		}
		address, err := c.nextAddress(ctx)
		if err != nil {
			return "", markTemporary(err)
		}
		l, err := c.Login(ctx) // here, because the Go client would ask again after a wrong password
		if err != nil {
			return "", markTemporary(err)
		}
		login.Store(&l)
		return address, nil
	}
	authorize := func(_ context.Context, header http.Header) error {
		l := login.Load()
		if l.Password != "" {
			(&http.Request{Header: header}).SetBasicAuth(cmp.Or(l.User, "default"), l.Password)
		}
		return nil
	}
	options := client.Options{PickNode: pickNode, Header: authorize, Timeout: cmp.Or(c.retryTimeout, RetryTimeout)}
	if c.Endpoint != nil {
		options.TLS = c.Endpoint.TLS
	}
	return client.NewWithOptions(options)
}

func (c *Client) nextAddress(ctx context.Context) (string, error) {
	if c.Endpoint != nil {
		return c.Endpoint.Address, nil
	}
	return Address(ctx, c.Target, int(c.picks.Add(1)-1))
}

// Address returns the HTTP address of a node that is up. Successive attempts start at different nodes.
func Address(ctx context.Context, t target.Target, attempt int) (string, error) {
	o, err := t.Observe(ctx)
	if err != nil {
		return "", err
	}
	nodes := o.NodesForReading()
	for i := range nodes {
		address, err := t.Address(ctx, nodes[(i+attempt)%len(nodes)].Name, target.HTTP)
		if err == nil {
			return address, nil
		}
	}
	return "", errors.New("no node responds")
}

// markTemporary makes the Go client retry after an error in finding a node, unless the cluster is gone or has refused the login.
func markTemporary(err error) error {
	if errors.Is(err, target.ErrUnreachable) || errors.As(err, new(respclient.ServerError)) {
		return err
	}
	return temporaryError{err}
}

// temporaryError matches client.ErrUnavailable, but has the message of its cause.
type temporaryError struct{ error }

func (e temporaryError) Unwrap() []error { return []error{client.ErrUnavailable, e.error} }
