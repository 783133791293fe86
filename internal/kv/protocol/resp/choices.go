package resp

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// choice is a shared setting that selects one of two behaviors.
type choice struct {
	name string
	// usual is the default.
	usual, other string
}

var (
	pipelineOrder = &choice{command.PipelineOrderSetting, command.OrderByConnection, command.OrderByPartition}
	// shardUnsubscribe selects whether a node that is removed sends sunsubscribe. Some clients subscribe again only without it.
	shardUnsubscribe = &choice{"cluster-shard-unsubscribe", "yes", "no"}

	choices = []*choice{pipelineOrder, shardUnsubscribe}
)

// choiceNamed returns nil if a setting is not a choice.
func choiceNamed(name string) *choice {
	if i := slices.IndexFunc(choices, func(c *choice) bool { return c.name == name }); i >= 0 {
		return choices[i]
	}
	return nil
}

// value returns the value that is in effect if the cluster has stored the given one, which may be empty.
func (c *choice) value(stored string) string { return cmp.Or(stored, c.usual) }

// current returns the value according to the node's own replicas, or the last one that the node has seen if it has none.
func (c *choice) current(s *Server) string { return c.resolve(s, s.options.Backend.Setting(c.name)) }

// lastKnown is like current, but never waits.
func (c *choice) lastKnown(s *Server) string {
	return c.resolve(s, s.options.Backend.PeekSetting(c.name))
}

// resolve is like value, but remembers the stored value, and uses it later in place of an empty one.
func (c *choice) resolve(s *Server, stored string) string {
	if known, ok := s.knownChoices.Load(c); ok && stored == "" {
		stored = known.(string)
	} else if stored != "" && known != stored {
		s.knownChoices.Store(c, stored)
	}
	return c.value(stored)
}

// refreshChoices keeps the remembered values recent. A node without replicas asks a leader, in the background.
func (s *Server) refreshChoices() {
	for _, c := range choices {
		c.lastKnown(s)
	}
	if s.options.HasReplicas == nil || s.options.HasReplicas() || !s.canShare() || s.isFetchingChoices.Swap(true) {
		return
	}
	s.running.Go(func() {
		defer s.isFetchingChoices.Store(false)
		stored, _ := s.fetchShared() // after a failure, the values stay as they are
		for _, c := range choices {
			c.resolve(s, stored[c.name])
		}
	})
}

// change is like Server.prepareChange.
func (c *choice) change(value string) (do func(), shared *Setting, errMsg string) {
	if value = strings.ToLower(value); value != c.usual && value != c.other {
		return nil, nil, "argument(s) must be one of the following: " + c.usual + ", " + c.other
	}
	return func() {}, &Setting{c.name, value}, ""
}
