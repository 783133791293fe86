package origin

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// An original that finds its claim replaced has older data than the location, however long its successor stays silent. Volumes in a
// new place prove no such thing: they may be a second recovery from the same snapshots, after the first has been lost too.

// noteOwner marks the node as replaced if the owner record in a location proves that.
func (s *standing) noteOwner(url string, o backup.Owner) {
	isOwnSite := o.Site != "" && o.Site == s.Site // the node has missed a claim of its cluster, or was rolled back
	if s.isHome && !s.mayBeCopy && !isOwnSite && !s.Claim.covers(o.Claim) && slices.Contains(o.Replaces, cmp.Or(s.Claim.ID, firstClaim().ID)) {
		s.markReplaced(s.Claim, url)
	}
}

// markReplaced applies the news that a claim has been replaced in a location, and reports whether that changes anything.
func (s *standing) markReplaced(c claim, url string) bool {
	if s.ReplacedIn != "" || c.compare(s.Claim) < 0 {
		return false
	}
	s.ReplacedIn, s.Copy = url, "its original has been replaced" // the latter is for copies of this volume
	return true
}

// isReplaced reports whether the node is part of a replaced original, and not of a copy of one. A pod assumes the former until the
// operator names its site.
func (s *standing) isReplaced() bool {
	return s.ReplacedIn != "" && !s.isDrill() && (s.isHome || s.Site != "" && s.declared.Site == "")
}

// IsReplaced reports whether the node knows that a copy has taken over from its cluster, so that clients should not be sent to it.
func (s *Service) IsReplaced() bool {
	st := s.view()
	return st.isReplaced()
}
