package streams

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// referencePolicy determines how consumer groups affect the removal of an entry. The zero value acts like keepReferences.
type referencePolicy uint8

const (
	keepReferences   referencePolicy = 1 + iota // KEEPREF: the entry stays pending
	deleteReferences                            // DELREF: it is removed from the pending entries of all groups
	onlyAcknowledged                            // ACKED: it is removed only if every group has read and acknowledged it
)

func policyOf(option []byte) referencePolicy {
	switch {
	case command.Is(option, "KEEPREF"):
		return keepReferences
	case command.Is(option, "DELREF"):
		return deleteReferences
	case command.Is(option, "ACKED"):
		return onlyAcknowledged
	}
	return 0
}

// references applies a policy to the groups of one stream.
type references struct {
	s      *keyspace.Stream
	policy referencePolicy
	groups []keyspace.Group
}

func referencesOf(s *keyspace.Stream, policy referencePolicy) references {
	x := references{s: s, policy: policy}
	if policy == deleteReferences || policy == onlyAcknowledged {
		s.EachGroup(func(_ []byte, g *keyspace.Group) bool {
			x.groups = append(x.groups, *g)
			return true
		})
	}
	return x
}

// awaitsDelivery reports whether the policy protects an entry, and so all later ones, because a group has not read it.
func (r *references) awaitsDelivery(id keyspace.ID) bool {
	return r.policy == onlyAcknowledged && slices.ContainsFunc(r.groups, func(g keyspace.Group) bool { return id.Compare(g.Last) > 0 })
}

// protects reports whether the policy forbids removing an entry.
func (r *references) protects(id keyspace.ID) bool {
	return r.awaitsDelivery(id) || r.policy == onlyAcknowledged && slices.ContainsFunc(r.groups, func(g keyspace.Group) bool {
		_, isPending := r.s.Pending(&g, id)
		return isPending
	})
}

// drop removes the references to an entry, if the policy says so.
func (r *references) drop(id keyspace.ID) {
	for i := 0; i < len(r.groups) && r.policy == deleteReferences; i++ {
		r.s.Acknowledge(&r.groups[i], id)
	}
}

// The results of XDELEX and XACKDEL for one ID.
const (
	notFound  = -1
	deleted   = 1
	protected = 2
)

// parseDeletion parses [KEEPREF | DELREF | ACKED] IDS numids id [id ...], in any order, and returns the unparsed IDs. On failure
// it writes an error reply.
func parseDeletion(options [][]byte, r *command.Reply) (policy referencePolicy, ids [][]byte, ok bool) {
	for ; len(options) > 0; options = options[1:] {
		switch {
		case policy == 0 && policyOf(options[0]) != 0:
			policy = policyOf(options[0])
		case len(options) > 1 && command.Is(options[0], "IDS"):
			n, ok := command.IntBetween(options[1], 1, math.MaxInt64, "ERR Number of IDs must be a positive integer", r)
			if !ok {
				return 0, nil, false
			}
			if n > int64(len(options)-2) {
				r.Error("ERR The `numids` parameter must match the number of arguments")
				return 0, nil, false
			}
			ids, options = options[2:2+n], options[1+n:]
		default:
			r.Error(command.ErrSyntax)
			return 0, nil, false
		}
	}
	if ids == nil {
		r.Error("ERR IDS option is required")
	}
	return policy, ids, ids != nil
}

// XDELEX key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]
func xDelEx(c *command.Context, args [][]byte, r *command.Reply) {
	deleteEntries(c, args[1], nil, args[2:], r)
}

// XACKDEL key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]
func xAckDel(c *command.Context, args [][]byte, r *command.Reply) {
	deleteEntries(c, args[1], &args[2], args[3:], r)
}

// deleteEntries deletes entries. If group is not nil, it deletes only those that it can acknowledge for that group.
func deleteEntries(c *command.Context, key []byte, group *[]byte, options [][]byte, r *command.Reply) {
	s, ok := c.Stream(key, r)
	if !ok {
		return
	}
	policy, words, ok := parseDeletion(options, r)
	if !ok {
		return
	}
	g, exists := keyspace.Group{}, s.Exists()
	if exists && group != nil {
		g, exists = s.Group(*group)
	}
	if !exists {
		r.Array(len(words))
		for range words {
			r.Int(notFound)
		}
		return
	}
	ids, ok := idArgs(words, r)
	if !ok {
		return
	}
	refs := referencesOf(&s, policy)
	r.Array(len(ids))
	for _, id := range ids {
		switch {
		case group != nil && !s.Acknowledge(&g, id):
			r.Int(notFound)
		case refs.protects(id):
			r.Int(protected)
		default:
			if refs.drop(id); s.Delete(id) || group != nil {
				r.Int(deleted)
			} else {
				r.Int(notFound)
			}
		}
	}
	s.Save()
}
