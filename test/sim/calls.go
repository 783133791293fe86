package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// This file carries the HTTP calls of the managers, within a cluster and between clusters.

var (
	errReset = errors.New("connection reset")
	errDial  = &net.OpError{Op: "dial", Net: "tcp", Err: errDown}
)

// path is the way of one call.
type path struct {
	to      *machine // nil if the address is unknown
	latency time.Duration
	// blocked reports whether the request, or else the response, cannot pass at the moment. It may be nil.
	blocked func(request bool) bool
}

// connectionTimeout is how long a call survives on a blocked path.
const connectionTimeout = 15 * time.Second

// travel calls arrive when a message has crossed the path to or from q, or has been lost.
func (r path) travel(q *process, request bool, arrive func(ok bool)) {
	w, giveUp := q.w, q.w.now+int64(connectionTimeout)
	var try func()
	try = func() {
		switch {
		case w.now > giveUp:
			arrive(false)
		case r.blocked != nil && r.blocked(request), !q.dead && q.m.running() == nil:
			w.after(maintainInterval, nil, try)
		default:
			arrive(!q.dead)
		}
	}
	w.after(between(w.random("calls"), r.latency/4, r.latency), nil, try)
}

// send runs serve on a goroutine of the node at the end of a path, and calls reply exactly once.
func send[T any](ctx context.Context, r path, name string, serve func(context.Context, *managers) (T, error), reply func(T, error)) {
	var none T
	if r.to == nil || r.to.process == nil || r.to.process.node == nil {
		reply(none, errDial)
		return
	}
	q := r.to.process
	handle := func() {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(q.managers.ctx, cancel)()
		value, err := serve(ctx, q.managers)
		q.w.bridge.post(q.m.name+" replies to "+name, nil, func() {
			r.travel(q, false, func(ok bool) {
				if !ok {
					value, err = none, errReset
				}
				reply(value, err)
			})
		})
	}
	r.travel(q, true, func(ok bool) {
		if ok {
			q.w.bridge.yield(func() { go handle() })
		} else {
			reply(none, errReset)
		}
	})
}

// peerClient lets a node's managers call another node in the same cluster.
type peerClient struct {
	from *process
	to   *cluster.Member
}

func callPeer[T any](ctx context.Context, c peerClient, name string, serve func(context.Context, *managers) (T, error)) (T, error) {
	w, from, to := c.from.w, c.from.m.name, c.to.Name
	name = from + " to " + to + " " + name
	checked := func(ctx context.Context, m *managers) (none T, _ error) {
		if joined, _ := m.host.Cluster(); joined == nil || m.host.ID() != c.to.ID {
			return none, cluster.ErrWrongCluster // the machine has a new volume
		}
		return serve(ctx, m)
	}
	return block(ctx, c.from, name, func(reply func(T, error)) {
		send(ctx, path{w.machine(to), 2 * time.Millisecond, func(request bool) bool {
			return request && w.network.blocked(from, to) || !request && w.network.blocked(to, from)
		}}, name, checked, reply)
	})
}

// Call implements standby.Peer.
func (c peerClient) Call(ctx context.Context, name string, body []byte) (io.ReadCloser, error) {
	return callPeer(ctx, c, name+string(body), func(ctx context.Context, m *managers) (io.ReadCloser, error) {
		return buffer(m.standby.Call(ctx, name, body))
	})
}

// buffer reads r to its end, so that the result no longer depends on its source.
func buffer(r io.ReadCloser, err error) (io.ReadCloser, error) {
	if err != nil {
		return nil, err
	}
	defer r.Close()
	content, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

// RoundTrip implements node.Driver. The request goes to any node of the other cluster, as through a load balancer.
func (p *process) RoundTrip(r *http.Request) (*http.Response, error) {
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	here, call := p.w.site, strings.TrimPrefix(r.URL.Path, standby.PublicPath)
	there, name := here.other(), p.m.name+" to "+r.URL.Host+" "+call+string(body)
	serve := func(ctx context.Context, m *managers) (*http.Response, error) {
		content, err := buffer(m.standby.CallFromCluster(ctx, call, body))
		if err != nil {
			header := http.Header{standby.RefusalHeader: {"true"}}
			return &http.Response{StatusCode: http.StatusConflict, Header: header, Body: io.NopCloser(strings.NewReader(err.Error()))}, nil
		}
		return &http.Response{StatusCode: http.StatusOK, Body: content}, nil
	}
	return block(r.Context(), p, name, func(reply func(*http.Response, error)) {
		send(r.Context(), path{there.anyMachine(), 40 * time.Millisecond, func(request bool) bool {
			return request && here.cutUntil > here.now || !request && there.cutUntil > here.now
		}}, name, serve, reply)
	})
}
