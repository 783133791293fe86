package sentinel

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// Event is a pub/sub message from a Sentinel.
type Event struct{ Channel, Text string }

// Watcher turns changes of the cluster into events. It is not safe for concurrent use.
type Watcher struct {
	sentinel *Sentinel
	seen     *topology.Group // the latest group that has been reported
	last     *topology.Group // the latest of those that had a primary, or else the first
}

// Watch returns a Watcher that reports every later change, however brief.
func (s *Sentinel) Watch() *Watcher {
	g := s.group()
	return &Watcher{sentinel: s, seen: g, last: g}
}

// Poll returns the events since the last call, in order. They contain addresses, so there is one list for plaintext
// connections and one for TLS.
func (w *Watcher) Poll() (plain, tls []Event) {
	for now := w.seen.Next.Load(); now != nil; now = now.Next.Load() {
		w.seen = now
		if now.Primary == nil {
			continue
		}
		if w.last.Primary != nil {
			for _, name := range w.sentinel.Names() {
				plain = append(plain, events(w.last, now, Client{}, name)...)
				tls = append(tls, events(w.last, now, Client{TLS: true}, name)...)
			}
		}
		w.last = now
	}
	return plain, tls
}

// events returns what a Sentinel publishes when a master changes from one state to another. Most clients listen only for
// +switch-master. Those that read from replicas also refresh their list on +sdown, -sdown and +slave.
func events(before, now *topology.Group, c Client, name string) (out []Event) {
	address := func(s *topology.Server) string {
		a := c.dataAddress(s)
		return a.Host + " " + strconv.Itoa(a.Port)
	}
	replica := func(s *topology.Server) string {
		return fmt.Sprintf("slave %s %s @ %s %s", hostPort(c.dataAddress(s)), address(s), name, address(now.Primary))
	}
	if address(before.Primary) != address(now.Primary) {
		if !slices.Contains(now.Servers, *before.Primary) {
			out = append(out, Event{"+sdown", "master " + name + " " + address(before.Primary)})
		}
		out = append(out, Event{"+switch-master", name + " " + address(before.Primary) + " " + address(now.Primary)})
	}
	had := replicasOf(before)
	for _, s := range had {
		if !slices.Contains(now.Servers, s) {
			out = append(out, Event{"+sdown", replica(&s)})
		}
	}
	for _, s := range replicasOf(now) {
		if !slices.Contains(had, s) {
			out = append(out, Event{"+slave", replica(&s)})
		}
		if !slices.Contains(before.Servers, s) {
			out = append(out, Event{"-sdown", replica(&s)})
		}
	}
	return out
}

// replicasOf returns the nodes that are up, except the primary.
func replicasOf(g *topology.Group) []topology.Server {
	return slices.DeleteFunc(slices.Clone(g.Servers), func(s topology.Server) bool { return s.ID == g.Primary.ID })
}
