package origin

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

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

// lookForPrimary adds the signs of the primary to a sighting. A primary that cannot be reached is silent, as in a failover.
func (s *Service) lookForPrimary(ctx context.Context, at situation, seen *sighting) {
	seen.isBlank = false
	for _, l := range s.locations(at) {
		_, hasChanged, err := s.readSign(ctx, l, at.primary)
		if err != nil {
			seen.failure = err
		}
		seen.hasPrimary = seen.hasPrimary || hasChanged
	}
	if at.address != "" {
		ctx, cancel := withTimeout(ctx)
		defer cancel()
		seen.hasPrimary = seen.hasPrimary || standby.IsRunning(ctx, s.c.Access, at.address, at.primary)
	}
	w := &s.watch
	if seen.hasPrimary {
		w.silentSince, w.runningPrimary = s.now(), at.primary
	} else if time.Duration(s.now()-w.silentSince) >= takeOverTimeout {
		w.runningPrimary = ""
	}
}
