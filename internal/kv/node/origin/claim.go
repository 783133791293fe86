package origin

import (
	"cmp"
	"crypto/rand"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// claim is the right to write under a cluster's ID. The zero value is no claim, as on a new volume or one of a release up to 0.4.0. It is
// stored on the volume and sent to peers, so its JSON tags are part of both formats.
type claim struct {
	// Number orders the claims that the nodes of one cluster know.
	Number uint64 `json:"number"`
	ID     string `json:"id"`
	// Replaces lists the IDs from which this claim has taken over, newest last.
	Replaces []string `json:"replaces,omitempty"`
}

// maxReplaced bounds claim.Replaces. Older IDs matter only in a location that the cluster has not used since.
const maxReplaced = 16

// firstClaim is the same on all nodes, so it does not matter which of them makes it.
func firstClaim() claim { return claim{Number: 1, ID: "first"} }

// successor returns a new claim that replaces the given owners, and those that they have replaced.
func (c claim) successor(owners ...backup.Owner) claim {
	number := max(c.Number, 1)
	var replaces, ids []string
	for _, o := range owners {
		number = max(number, o.Number)
		// A cluster that has not stored a claim yet would make the first.
		replaces = slices.Concat(replaces, o.Replaces, []string{cmp.Or(o.Claim, firstClaim().ID)})
	}
	for i, id := range replaces {
		if !slices.Contains(replaces[i+1:], id) {
			ids = append(ids, id)
		}
	}
	return claim{Number: number + 1, ID: rand.Text(), Replaces: ids[max(len(ids)-maxReplaced, 0):]}
}

func (c claim) record() backup.Owner {
	return backup.Owner{Number: c.Number, Claim: c.ID, Replaces: c.Replaces}
}

// covers reports whether the claim allows writes to a location whose newest claim has an ID, which is "" if there is none.
func (c claim) covers(id string) bool {
	return id == "" || id == c.ID || slices.Contains(c.Replaces, id)
}

func (c claim) compare(other claim) int {
	return cmp.Or(cmp.Compare(c.Number, other.Number), cmp.Compare(c.ID, other.ID))
}
