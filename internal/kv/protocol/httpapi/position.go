package httpapi

import (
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

// resume sets the revisions from a token. The token must name the same partitions or their ancestors, whose changes
// include the splits that lead to the current ones.
func (p *watchPosition) resume(token []byte, d *ring.SlotMap) *connect.Error {
	t, ok := operations.DecodeResumeToken(token)
	if !ok {
		return invalid("invalid resume_token: pass it unchanged")
	}
	if t.Cluster != operations.ClusterHash(p.cluster) {
		return invalid("resume_token belongs to another cluster")
	}
	owners := map[uint32]uint64{} // a merged partition stands for the one that has its keys
	for q, revision := range t.Revisions {
		if d.IsMerged(q) {
			q = d.CurrentOwner(q)
		}
		owners[q] = revision
	}
	if !covers(owners, p.revisions, d) {
		return invalid("resume_token belongs to another key or prefix")
	}
	p.revisions = t.Revisions
	return nil
}

// covers reports whether the partitions in a token correspond to the wanted ones: every wanted partition is in the
// token or descends from one that is, and every partition in the token is a wanted one, its ancestor or its descendant.
func covers(fromToken, wanted map[uint32]uint64, d *ring.SlotMap) bool {
	within := func(partition uint32, of map[uint32]uint64) bool {
		for ok := int(partition) < len(d.Ranges); ok; partition, ok = d.Parent(partition) {
			if _, there := of[partition]; there {
				return true
			}
		}
		return false
	}
	used := map[uint32]bool{}
	for p := range wanted {
		if !within(p, fromToken) {
			return false
		}
		for ok := true; ok; p, ok = d.Parent(p) {
			used[p] = true
		}
	}
	for p := range fromToken {
		if !used[p] && !within(p, wanted) {
			return false
		}
	}
	return true
}
