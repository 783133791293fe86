package origin

import (
	"cmp"
	"crypto/rand"
	"slices"
)

// claim is the right to write under a cluster's ID. The zero value is no claim, as on a new volume or one of a release up to 0.4.0. It is
// stored on the volume and sent to peers, so its JSON tags are part of both formats.
type claim struct {
	// Number orders the claims that the nodes of one cluster know.
	Number uint64 `json:"number"`
	ID     string `json:"id"`
	// Replaces lists the IDs whose owner records this claim may overwrite, newest last.
	Replaces []string `json:"replaces,omitempty"`
}

// claimNotice is the body of peer.OriginClaim. The sender acts under the claim, unless ReplacedIn is set as in stored.
type claimNotice struct {
	claim
	ReplacedIn string `json:"replacedIn,omitempty"`
}

// maxReplaced bounds claim.Replaces. Older IDs matter only in a location that the cluster has not used since.
const maxReplaced = 16

// firstClaim is the same on all nodes, so it does not matter which of them makes it.
func firstClaim() claim { return claim{Number: 1, ID: "first"} }

// successor returns a new claim that replaces the given IDs.
func (c claim) successor(replaces []string) claim {
	var ids []string
	for i, id := range replaces {
		if !slices.Contains(replaces[i+1:], id) {
			ids = append(ids, id)
		}
	}
	return claim{Number: max(c.Number, 1) + 1, ID: rand.Text(), Replaces: ids[max(len(ids)-maxReplaced, 0):]}
}

// covers reports whether the claim allows writes to a location whose owner record has an ID, which is "" if there is no record.
func (c claim) covers(id string) bool {
	return id == "" || id == c.ID || slices.Contains(c.Replaces, id)
}

func (c claim) compare(other claim) int {
	return cmp.Or(cmp.Compare(c.Number, other.Number), cmp.Compare(c.ID, other.ID))
}
