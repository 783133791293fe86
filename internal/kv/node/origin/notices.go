package origin

import (
	"encoding/json"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// claimNotice is the body of peer.OriginClaim. The sender acts under the claim, unless one of the other fields is set.
type claimNotice struct {
	claim
	// ReplacedIn is as in stored.
	ReplacedIn string `json:"replacedIn,omitempty"`
	// IsCopy is set, without a claim, if the sender holds back for good.
	IsCopy bool `json:"isCopy,omitempty"`
}

// receive handles peer.OriginClaim, which has a claimNotice in JSON, or is empty to ask for one.
func (s *Service) receive(from cluster.NodeID, body []byte) {
	var n claimNotice
	switch {
	case len(body) == 0:
		s.sendClaim(from)
	case json.Unmarshal(body, &n) != nil:
	case n.IsCopy:
		s.update((*standing).joinCopy)
	case n.ReplacedIn != "":
		s.update(func(st *standing) bool { return st.markReplaced(n.claim, n.ReplacedIn) })
	case n.Number > 0:
		s.update(func(st *standing) bool { return st.adopt(n.claim) })
		if st := s.view(); st.Claim.compare(n.claim) == 0 {
			s.isChecking.Store(false)
		}
	}
}

// sendClaim tells peers what this node is sure of, if anything.
func (s *Service) sendClaim(to ...cluster.NodeID) {
	var n claimNotice
	switch st := s.view(); {
	case st.isReplaced():
		n = claimNotice{claim: st.Claim, ReplacedIn: st.ReplacedIn}
	case st.isOwner() && !s.IsChecking():
		n = claimNotice{claim: st.Claim}
	case st.isCopy():
		n = claimNotice{IsCopy: true}
	default:
		return
	}
	body, err := json.Marshal(n)
	if err != nil {
		return
	}
	for _, id := range to {
		s.c.Peers.Notify(id, peer.OriginClaim, body)
	}
}
