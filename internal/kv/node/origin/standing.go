package origin

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// stored is the content of origin.json on the volume.
type stored struct {
	// Place, Site and Volume are where the node was last at home. If Site is set, Place is no evidence: a pod in another Kubernetes cluster
	// can look the same in every respect.
	Place  Place  `json:"place"`
	Site   string `json:"site,omitempty"`
	Volume string `json:"volume,omitempty"`
	Claim  claim  `json:"claim,omitzero"`
	// Copy, if not empty, is how the node has found out that it is part of a copy.
	Copy string `json:"copy,omitempty"`
	// WasPrimary is set if the cluster was known to be the primary, despite a setting to follow another, when the node last acted for it.
	// Otherwise the original may be a standby, which shows at its primary even after the copy has been promoted.
	WasPrimary bool `json:"wasPrimary,omitempty"`
	// Primary is the ID of the cluster that this one has followed as a standby. It is cleared once the node acts for a primary.
	Primary string `json:"primary,omitempty"`
	// ReplacedIn, if not empty, is the location which has shown that a copy has taken over from this cluster. Copy is then set too.
	ReplacedIn string `json:"replacedIn,omitempty"`
}

// standing is what a node knows about its right to act for the cluster. Its methods do no I/O.
type standing struct {
	stored
	here     Place
	declared cluster.Declaration
	hasFlag  bool // the process was started for a drill
	isNew    bool // the volume was empty at the start

	isHome bool
	// rival is the location whose newest claim the node's does not cover, or "".
	rival string
	// refusal is why the last takeover has failed, or "".
	refusal string
}

func (s *standing) isDrill() bool { return s.hasFlag || s.declared.Drill }

func (s *standing) holdsBack() bool { return !s.isHome || s.rival != "" || s.Copy != "" || s.isDrill() }

// awaitsOperator reports whether the node is a pod that has not been told where it runs.
func (s *standing) awaitsOperator() bool { return !s.isHome && s.Site != "" && s.declared.Site == "" }

// isCopy reports whether the node holds back for a reason that the operator will not remove.
func (s *standing) isCopy() bool { return s.Copy != "" || (!s.isHome && !s.awaitsOperator()) }

func (s *standing) isReplaced() bool { return s.ReplacedIn != "" && !s.isDrill() }

// isOwner reports whether the node can vouch for its peers.
func (s *standing) isOwner() bool { return !s.holdsBack() && s.Claim.Number > 0 }

// arrive makes the current place the node's home.
func (s *standing) arrive() {
	s.isHome, s.Place = true, s.here
	s.Site, s.Volume = cmp.Or(s.declared.Site, s.Site), cmp.Or(s.declared.Volume, s.Volume)
}

// own makes the node act under a claim.
func (s *standing) own(c claim) {
	if c.ID != s.Claim.ID && !s.isHome {
		s.Site, s.Volume = "", "" // they name the original
	}
	s.arrive()
	s.Claim, s.Copy, s.ReplacedIn = c, "", ""
	s.declared.TakeOver, s.rival, s.refusal = false, "", ""
}

// adopt applies the claim of a peer that acts for the cluster, and reports whether that changes anything.
func (s *standing) adopt(c claim) bool {
	order := c.compare(s.Claim)
	hasNoUse := s.rival != "" || s.ReplacedIn != "" || !s.holdsBack() // for the claim that it already has
	if s.isDrill() || order < 0 || (order == 0 && hasNoUse) {
		return false
	}
	s.own(c)
	return true
}

// joinCopy applies the news that a peer is a copy, and reports whether that changes anything. An empty volume is at home anywhere, so
// without this, adding a node to a copy would make it act.
func (s *standing) joinCopy() bool {
	if !s.isNew || s.Claim.Number > 0 || s.Copy != "" {
		return false
	}
	s.Copy = "its volumes were last used elsewhere"
	return true
}

// noteOwner applies the newest claim in a location, and reports whether that changes anything.
func (s *standing) noteOwner(url string, o backup.Owner) bool {
	if s.Claim.covers(o.Claim) {
		return false
	}
	isNews := s.rival == ""
	s.rival = cmp.Or(s.rival, url)
	if s.isNew && s.Claim.Number == 0 { // it has yet to learn its cluster's claim
		return isNews
	}
	if slices.Contains(o.Replaces, cmp.Or(s.Claim.ID, firstClaim().ID)) && s.markReplaced(s.Claim, url) {
		return true
	}
	return isNews
}

// forgetRival ends the hold for a rival that none of the cluster's locations has any more, and reports whether that changes anything.
func (s *standing) forgetRival(found map[cluster.BackupLocation]backup.Ownership) bool {
	for _, o := range found {
		if !s.Claim.covers(o.Claim) {
			return false
		}
	}
	hadRival := s.rival != ""
	s.rival = ""
	return hadRival
}

// markReplaced applies the news that a claim has been replaced in a location, and reports whether that changes anything.
func (s *standing) markReplaced(c claim, url string) bool {
	if s.ReplacedIn != "" || c.compare(s.Claim) < 0 {
		return false
	}
	s.ReplacedIn, s.Copy = url, "its original has been replaced"
	return true
}

func (s *standing) declare(d cluster.Declaration) {
	s.declared = d
	isSameSite, isSameVolume := d.Site != "" && d.Site == s.Site, d.Volume != "" && d.Volume == s.Volume
	if s.isHome || isSameSite || isSameVolume {
		s.arrive()
	}
	s.declared.TakeOver = d.TakeOver && s.holdsBack()
	if s.declared.TakeOver {
		s.refusal = ""
	}
	s.markDrill()
}

// markDrill keeps a drill from acting after a restart without its flag.
func (s *standing) markDrill() {
	if s.isDrill() {
		s.Copy = cmp.Or(s.Copy, "it has been used for a drill")
	}
}

const (
	effect = "it takes no backups, and has no contact with a primary or standby"
	remedy = "If it has moved or replaces the original, which must be stopped, run 'kvctl takeover' " +
		"(see ringkv's docs/operate/recover.md#make-a-copy-take-over)"
)

// hold returns why the node holds back, or nil.
func (s *standing) hold() *cluster.BackupProblem {
	problem := func(reason cluster.BackupReason, format string, args ...any) *cluster.BackupProblem {
		message := fmt.Sprintf(format, args...)
		if s.refusal != "" && reason != cluster.BackupDrill {
			message += ". " + cluster.TakeoverFailed + s.refusal
		}
		return &cluster.BackupProblem{Reason: reason, Message: message}
	}
	switch {
	case !s.holdsBack():
		return nil
	case s.isDrill():
		return problem(cluster.BackupDrill, "this cluster is a drill: %s", effect)
	case s.declared.TakeOver:
		return problem(cluster.BackupCheckingOriginal, "this cluster takes over once the original has been silent for %.0f seconds",
			takeOverWait.Seconds())
	case s.isReplaced():
		return problem(cluster.BackupReplaced, "a copy has taken over from this cluster in %s. This cluster may have older data, and "+
			"replies READONLY; %s. Only if that copy is gone for good, run 'kvctl takeover' here", s.ReplacedIn, effect)
	case s.Copy != "":
		return problem(cluster.BackupCopy, "this cluster is a copy (%s): %s. %s", s.Copy, effect, remedy)
	case s.rival != "":
		return problem(cluster.BackupCopy, "this cluster shares %s with another copy, which owns it: %s. %s", s.rival, effect, remedy)
	case s.awaitsOperator():
		return problem(cluster.BackupCheckingOriginal, "this node waits for the operator to confirm that its volume is not a copy; until "+
			"then, %s. If the volume has left Kubernetes, run 'kvctl takeover'", effect)
	}
	return problem(cluster.BackupCopy, "this cluster's volumes were last used elsewhere: %s. %s", effect, remedy)
}
