package httpapi

import (
	"maps"
	"slices"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// watchPosition is the progress of a watch: one revision for each partition that it follows.
type watchPosition struct {
	cluster   string
	revisions map[uint32]uint64
}

func (p *watchPosition) token() []byte {
	return operations.ResumeToken{Cluster: operations.ClusterHash(p.cluster), Revisions: p.revisions}.Encode()
}

// resume sets the revisions from a token. The token must name the same partitions or earlier ones, whose changes
// include the splits and merges that lead to the current ones.
func (p *watchPosition) resume(token []byte, d *ring.SlotMap) *connect.Error {
	t, ok := operations.DecodeResumeToken(token)
	if !ok {
		return invalid("invalid resume_token: pass it unchanged")
	}
	if t.Cluster != operations.ClusterHash(p.cluster) {
		return invalid("resume_token belongs to another cluster")
	}
	if !covers(t.Revisions, p.revisions, d) {
		return invalid("resume_token belongs to another key or prefix")
	}
	p.revisions = t.Revisions
	return nil
}

// covers reports whether the partitions in a token correspond to the wanted ones: every wanted partition is an heir of one in the token,
// and every partition in the token has a wanted heir, or is the heir of a wanted one.
func covers(fromToken, wanted map[uint32]uint64, d *ring.SlotMap) bool {
	named, current := slices.Collect(maps.Keys(fromToken)), slices.Collect(maps.Keys(wanted))
	later, reached := d.Heirs(current), d.Heirs(named)
	return !slices.ContainsFunc(current, func(p uint32) bool { return !reached[p] }) && !slices.ContainsFunc(named, func(p uint32) bool {
		if later[p] {
			return false
		}
		heirs := d.Heirs([]uint32{p})
		return !slices.ContainsFunc(current, func(q uint32) bool { return heirs[q] })
	})
}
