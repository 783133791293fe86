package origin

import "github.com/ringkv/ringkv/internal/kv/cluster"

// A copy of a standby that has been promoted stops the primary as soon as it takes over. It therefore replaces both clusters, and both
// have to be silent.

// observePromotion keeps stored.Primary current, and sets at.primary if the cluster has been promoted while it held back.
func (s *Service) observePromotion(st *standing, at *situation) {
	status, primary := s.c.Role().Status(), st.Primary
	switch {
	case !status.IsConfirmed():
		at.knowsRole = at.knowsRole && (primary == "" || !st.holdsBack())
	case status.Role == cluster.Standby && (status.Reason != cluster.StandbyPromoting || primary == ""):
		primary = status.Peer
	case st.holdsBack() && status.Role != cluster.Superseded:
		at.primary = primary
	case status.Role != cluster.Standby:
		primary = ""
	}
	if primary != st.Primary {
		s.update(func(current *standing) bool {
			current.Primary = primary
			return true
		})
	}
}
