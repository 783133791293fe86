package respcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/respclient"
)

// MaxRedirects is the maximum number of redirects to follow for one command.
const MaxRedirects = 5

// minRefreshInterval is the minimum time between two fetches of the slot map.
const minRefreshInterval = 100 * time.Millisecond

// Options configures Routes.
type Options struct {
	// Addresses are the seed servers, as host:port, from which the slot map is fetched.
	Addresses []string
	// Reach maps the addresses that the cluster advertises to the addresses to dial, where they differ.
	Reach map[string]string
	// Login holds the credentials for connections, if any.
	Login respclient.Login
	// Timeout limits the wait for a reply.
	Timeout time.Duration
}

// Routes maps slots to servers, based on CLUSTER SLOTS and later MOVED replies. It is safe for concurrent use.
type Routes struct {
	options Options
	slots   [ring.Slots]atomic.Pointer[string] // advertised addresses

	mu        sync.Mutex
	lastFetch time.Time // guarded by mu
}

// NewRoutes fetches the slot map. It fails if any slot is unassigned.
func NewRoutes(ctx context.Context, o Options) (*Routes, error) {
	r := &Routes{options: o}
	if err := r.fetchSlots(ctx); err != nil {
		return nil, err
	}
	for slot := range r.slots {
		if r.slots[slot].Load() == nil {
			return nil, fmt.Errorf("no server serves slot %d: the cluster is incomplete", slot)
		}
	}
	return r, nil
}

// Of returns the server of a slot.
func (r *Routes) Of(slot int) string { return *r.slots[slot].Load() }

// DialAddress returns the address to dial for an advertised one.
func (r *Routes) DialAddress(server string) string {
	if address := r.options.Reach[server]; address != "" {
		return address
	}
	return server
}

// Moved updates the map from a MOVED reply sent by the server from, and returns the new server. It returns false for
// any other reply.
func (r *Routes) Moved(reply *respclient.Reply, from string) (string, bool) {
	if reply.Kind != respclient.Failure {
		return "", false
	}
	words := strings.Fields(string(reply.Text))
	if len(words) != 3 || words[0] != "MOVED" {
		return "", false
	}
	slot, err := strconv.Atoi(words[1])
	if err != nil || slot < 0 || slot >= ring.Slots {
		return "", false
	}
	to := words[2]
	if strings.HasPrefix(to, ":") { // same host, different port
		host, _, _ := net.SplitHostPort(from)
		to = net.JoinHostPort(host, to[1:])
	}
	r.slots[slot].Store(&to)
	return to, true
}

// Refresh fetches the slot map again after a connection failure, since the server may have lost its slots. If no server
// responds, the current map is kept.
func (r *Routes) Refresh(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.lastFetch) < minRefreshInterval {
		return
	}
	_ = r.fetchSlots(ctx) // if the cluster is down, later commands fail and are counted
}

// fetchSlots fetches the slot map from the first seed that responds.
func (r *Routes) fetchSlots(ctx context.Context) error {
	var errs []error
	for _, address := range r.options.Addresses {
		err := r.fetchSlotsFrom(ctx, address)
		r.lastFetch = time.Now()
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("get the slot map from %s: %w", address, err))
	}
	return errors.Join(errs...)
}

func (r *Routes) fetchSlotsFrom(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, r.options.Timeout)
	defer cancel()
	conn, err := respclient.DialAs(ctx, address, r.options.Login)
	if err != nil {
		return err
	}
	defer conn.Close()
	reply, err := conn.Do(ctx, "CLUSTER", "SLOTS")
	if err != nil {
		return err
	}
	for i := range reply.Elements {
		if err := r.applyRange(&reply.Elements[i], address); err != nil {
			return err
		}
	}
	return nil
}

// applyRange applies one CLUSTER SLOTS entry: first slot, last slot, and the server's host and port. An empty host
// means the server that was queried.
func (r *Routes) applyRange(slots *respclient.Reply, asked string) error {
	if len(slots.Elements) < 3 || len(slots.Elements[2].Elements) < 2 {
		return fmt.Errorf("%w: CLUSTER SLOTS", respclient.ErrProtocol)
	}
	first, err1 := strconv.Atoi(string(slots.Elements[0].Text))
	last, err2 := strconv.Atoi(string(slots.Elements[1].Text))
	if err1 != nil || err2 != nil || first < 0 || last < first || last >= ring.Slots {
		return fmt.Errorf("%w: CLUSTER SLOTS %q to %q", respclient.ErrProtocol, slots.Elements[0].Text, slots.Elements[1].Text)
	}
	host, port := string(slots.Elements[2].Elements[0].Text), string(slots.Elements[2].Elements[1].Text)
	if host == "" {
		host, _, _ = net.SplitHostPort(asked)
	}
	server := net.JoinHostPort(host, port)
	for slot := first; slot <= last; slot++ {
		r.slots[slot].Store(&server)
	}
	return nil
}
