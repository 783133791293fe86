package client

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

const (
	// refreshAfter is how long the cluster map is cached.
	refreshAfter = 15 * time.Second
	// refreshPause is the minimum interval between refreshes.
	refreshPause = 100 * time.Millisecond
	// refreshTimeout is the timeout of one refresh request.
	refreshTimeout = time.Second
)

// route caches the cluster map and selects the nodes for each call.
type route struct {
	given []string // the addresses passed to New
	only  bool     // use only the given addresses
	// whole is set if database 0 is a single-partition database, like all others.
	whole atomic.Bool

	mu         sync.Mutex
	members    []string    // addresses of all nodes; guarded by mu
	leaders    []leader    // sorted by slot; guarded by mu
	groups     ring.Layout // has the key group rules; guarded by mu
	asked      time.Time
	stale      bool // a call has failed since the last refresh
	refreshing bool
}

// leader is the leader of one partition, whose slots begin after those of the previous entry.
type leader struct {
	last    uint32 // the partition's last slot
	address string // "" if unknown
}

func (rt *route) init(addresses []string, only bool) {
	rt.given, rt.only = slices.Clone(addresses), only
}

// candidates returns the nodes to try for a key, in order of preference.
func (rt *route) candidates(key string) []string {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	var out []string
	if len(rt.leaders) > 0 && key != "" {
		i, _ := slices.BinarySearchFunc(rt.leaders, uint32(ring.Slot(rt.groups.Convert([]byte(key)))), func(l leader, slot uint32) int {
			return cmp.Compare(l.last, slot)
		})
		if i < len(rt.leaders) && rt.leaders[i].address != "" {
			out = append(out, rt.leaders[i].address)
		}
	}
	others := slices.Concat(rt.members, rt.given)
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	for _, a := range others {
		if !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}

// due reports whether the caller should refresh the cluster map now.
func (rt *route) due() bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	age := time.Since(rt.asked)
	if rt.only || rt.refreshing || !(rt.leaders == nil || age > refreshAfter || rt.stale) || age < refreshPause {
		return false
	}
	rt.refreshing, rt.stale, rt.asked = true, false, time.Now()
	return true
}

// suspect marks the cluster map as stale after a failed call.
func (rt *route) suspect() {
	rt.mu.Lock()
	rt.stale = true
	rt.mu.Unlock()
}

// learn stores the result of a refresh. r is nil if no node responded.
func (rt *route) learn(r *kvv1.ClusterResponse) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.refreshing = false
	if r != nil && rt.leaders == nil {
		rt.leaders = []leader{}
	}
	if len(r.GetPartitions()) == 0 {
		return
	}
	rt.whole.Store(r.GetWholeDatabases())
	rt.groups, _ = ring.Grouped(r.GetKeyGroups()...) // without the rules, nodes forward the calls
	addresses := map[string]string{}
	rt.members = rt.members[:0:0]
	for _, m := range r.GetMembers() {
		if m.GetHttpAddress() != "" {
			addresses[m.GetId()] = m.GetHttpAddress()
			rt.members = append(rt.members, m.GetHttpAddress())
		}
	}
	rt.leaders = make([]leader, len(r.GetPartitions()))
	for i, p := range r.GetPartitions() {
		rt.leaders[i] = leader{last: p.GetLastSlot(), address: addresses[p.GetLeader()]}
	}
	slices.SortFunc(rt.leaders, func(a, b leader) int { return cmp.Compare(a.last, b.last) })
}

// refresh fetches the cluster map if a refresh is due. Only the first refresh blocks the caller.
func (c *Client) refresh(ctx context.Context) {
	if !c.route.due() {
		return
	}
	ask := func(ctx context.Context) {
		var found *kvv1.ClusterResponse
		for _, address := range c.route.candidates("") {
			asked, cancel := context.WithTimeout(ctx, refreshTimeout)
			r, err := c.service(address, longestValue).Cluster(asked, &kvv1.ClusterRequest{})
			cancel()
			if err == nil {
				found = r
				break
			}
			if errors.Is(translate(err, true), ErrPermissionDenied) {
				found = &kvv1.ClusterResponse{} // every node serves every key, so the map is optional
				break
			}
		}
		c.route.learn(found)
	}
	if c.route.known() {
		go ask(context.WithoutCancel(ctx))
		return
	}
	ask(ctx)
}

func (rt *route) known() bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return rt.leaders != nil
}
