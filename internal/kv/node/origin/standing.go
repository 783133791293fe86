package origin

import (
	"cmp"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// stored is the content of origin.json on the volume.
type stored struct {
	// Place and Site are where the node was last at home. If Site is set, Place is no evidence: a pod in another Kubernetes cluster can
	// look the same in every respect.
	Place Place  `json:"place"`
	Site  string `json:"site,omitempty"`
	Claim claim  `json:"claim,omitzero"`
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

	isHome bool
	// hasMoved is set until a new claim distinguishes the volume from the copies that were made at its former place.
	hasMoved bool
	// mayBeCopy is set until the next claim if being at home proves nothing: the volume is new, or was moved and not just renamed.
	mayBeCopy bool
	// rival is the location whose owner record the claim does not cover, or "".
	rival string
	// obstacle is why the last look for the original could not lead to a takeover, or "".
	obstacle string
	// runningPrimary is the ID of the running cluster that a takeover would stop, or "".
	runningPrimary string
}

func (s *standing) isDrill() bool { return s.hasFlag || s.declared.Drill }

func (s *standing) holdsBack() bool { return !s.isHome || s.rival != "" || s.Copy != "" || s.isDrill() }

// isOwner reports whether the node can vouch for its peers.
func (s *standing) isOwner() bool { return !s.holdsBack() && s.Claim.Number > 0 }

// arrive makes the current place the node's home.
func (s *standing) arrive() {
	s.isHome, s.Place, s.Site = true, s.here, cmp.Or(s.declared.Site, s.Site)
}

// own makes the node act under a claim.
func (s *standing) own(c claim) {
	if c.ID != s.Claim.ID && !s.isHome {
		s.Site = "" // it names the original
	}
	s.arrive()
	s.Claim, s.Copy, s.ReplacedIn = c, "", ""
	s.hasMoved, s.mayBeCopy, s.declared.TakeOver = false, false, false
	s.rival, s.obstacle, s.runningPrimary = "", "", ""
}

// adopt applies the claim of a peer that acts for the cluster, and reports whether that changes anything.
func (s *standing) adopt(c claim) bool {
	order := c.compare(s.Claim)
	if s.isDrill() || order < 0 || order == 0 && (s.rival != "" || s.ReplacedIn != "" || !s.holdsBack()) {
		return false
	}
	s.own(c)
	return true
}

func (s *standing) declare(d cluster.Declaration) {
	if s.declared = d; s.isHome || d.Site != "" && d.Site == s.Site {
		s.arrive()
	}
	s.declared.TakeOver = d.TakeOver && s.holdsBack()
	s.markDrill()
}

// markDrill keeps a drill from taking over after a restart without its flag.
func (s *standing) markDrill() {
	if s.isDrill() {
		s.Copy = cmp.Or(s.Copy, "it has been used for a drill")
	}
}

const (
	effect = "it writes nothing to the backup location, and has no contact with a primary or standby"
	remedy = "If this cluster replaces the other for good, stop that one and run 'kvctl takeover' (see ringkv's docs/operate/drill.md)"
)

// hold returns why the node holds back, or nil.
func (s *standing) hold() *cluster.BackupProblem {
	problem := func(reason cluster.BackupReason, format string, args ...any) *cluster.BackupProblem {
		return &cluster.BackupProblem{Reason: reason, Message: fmt.Sprintf(format, args...)}
	}
	cause := "this cluster's volumes were last used elsewhere"
	if s.rival != "" {
		cause = "another copy of this cluster has written to " + s.rival
	}
	switch {
	case !s.holdsBack():
		return nil
	case s.isDrill():
		return problem(cluster.BackupDrill, "this cluster is a drill: %s", effect)
	case s.declared.TakeOver:
		return problem(cluster.BackupCheckingOriginal, "this cluster takes over once the original has been silent for %.0f seconds",
			takeOverTimeout.Seconds())
	case s.isReplaced():
		return problem(cluster.BackupReplaced, "a copy has taken over from this cluster in %s. This cluster may have older data, and fails "+
			"/writable; %s. Only if the copy is gone for good, run 'kvctl takeover' here", s.ReplacedIn, effect)
	case s.runningPrimary != "":
		return problem(cluster.BackupCopy, "this cluster is a promoted copy of a standby: %s. It cannot take over, because that would stop "+
			"the primary %s, which is running. To replace only the standby, use a copy that has not been promoted", effect, s.runningPrimary)
	case s.Copy != "":
		return problem(cluster.BackupCopy, "this cluster is a copy (%s): %s. %s", s.Copy, effect, remedy)
	case s.obstacle != "":
		return problem(cluster.BackupCopy, "%s, and %s: %s. %s", cause, s.obstacle, effect, remedy)
	}
	return problem(cluster.BackupCheckingOriginal, "%s. This cluster takes over by itself once the other has been silent for %.0f "+
		"seconds; until then, %s", cause, silenceTimeout.Seconds(), effect)
}
