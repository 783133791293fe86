package origin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// sign is what a location shows of the cluster that writes to it. It is the zero value if there has never been one.
type sign struct {
	owner backup.Owner
	trace string // only without an owner record
}

func (s sign) equals(t sign) bool {
	return s.trace == t.trace && s.owner.Claim == t.owner.Claim && s.owner.Node == t.owner.Node && s.owner.Renewed == t.owner.Renewed
}

// watch is what a node has seen of the original since it began to hold back. Times are monotonic.
type watch struct {
	signs map[string]sign // by the URL of the location and the cluster ID
	// silentSince is the time of the last change of a sign, or of the first look at it.
	silentSince int64
	// hasArchived is set once the log of an original without an owner record has grown. That is no proof, because during an upgrade it
	// may be a peer's doing.
	hasArchived bool
	// reportsSince is the time since which the primary has been hearing from a standby with this cluster's ID, if isReporting.
	reportsSince int64
	isReporting  bool
	// runningPrimary is situation.primary if that cluster has given a recent sign of life.
	runningPrimary string
}

// sighting is the result of one look for the original.
type sighting struct {
	running    string   // proof that the original is running, or ""
	failure    error    // a location or the primary did not respond
	claims     []string // that a takeover replaces
	isBlank    bool     // no location has anything of this cluster, and it has no primary to ask
	hasPrimary bool     // situation.primary is running
}

// look reads the signs of the original.
func (s *Service) look(ctx context.Context, clusterID string, at situation) sighting {
	w, seen, hasOwner := &s.watch, sighting{isBlank: at.address == ""}, false
	if w.signs == nil {
		w.signs, w.silentSince = map[string]sign{}, s.now()
	}
	for _, l := range s.locations(at) {
		now, hasChanged, err := s.readSign(ctx, l, clusterID)
		if err != nil {
			seen.failure, seen.isBlank = err, false
			continue
		}
		switch {
		case now.owner.Claim != "":
			hasOwner, seen.claims = true, slices.Concat(seen.claims, now.owner.Replaces, []string{now.owner.Claim})
			if hasChanged {
				seen.running = fmt.Sprintf("node %.200s of the original has written to %s", now.owner.Node, l.URL)
			}
			s.mu.Lock()
			s.state.noteOwner(l.URL, now.owner)
			s.mu.Unlock()
		case now.trace != "": // the original would make the first claim after its upgrade
			w.hasArchived, seen.claims = w.hasArchived || hasChanged, append(seen.claims, firstClaim().ID)
		}
		// A standby of a release up to 0.4.0 leaves nothing under its own ID, and so does one that has just been created.
		seen.isBlank = seen.isBlank && now.equals(sign{}) && at.follow.URL == ""
	}
	if at.address != "" && !hasOwner {
		s.askPrimary(ctx, clusterID, at.address, &seen)
	}
	if at.primary != "" {
		s.lookForPrimary(ctx, at, &seen)
	} else {
		w.runningPrimary = ""
	}
	return seen
}

// readSign returns what a location shows of a cluster, and whether an earlier look has shown something else.
func (s *Service) readSign(ctx context.Context, l location, clusterID string) (now sign, hasChanged bool, err error) {
	err = s.use(ctx, l, func(ctx context.Context, b bucket.Bucket) (err error) {
		if now.owner, err = backup.LoadOwner(ctx, b, clusterID); err == nil && now.owner.Claim == "" {
			now.trace, err = backup.LatestTrace(ctx, b, clusterID)
		}
		return err
	})
	if err != nil {
		return sign{}, false, fmt.Errorf("%s cannot be read (%w)", l.URL, err)
	}
	w, key := &s.watch, l.URL+"/"+clusterID
	before, isKnown := w.signs[key]
	if w.signs[key] = now; !isKnown || !now.equals(before) {
		w.silentSince, hasChanged = s.now(), isKnown
	}
	return now, hasChanged, nil
}

// askPrimary looks for the original of a standby that has no backup location. The primary remembers a report for a while, which may be
// this cluster's own from before a restart.
func (s *Service) askPrimary(ctx context.Context, clusterID, address string, seen *sighting) {
	ctx, cancel := withTimeout(ctx)
	defer cancel()
	live, err := standby.LiveStandby(ctx, s.c.Access, address)
	if err != nil {
		seen.failure = fmt.Errorf("the primary cannot be asked whether the original is running (%w)", err)
	}
	w := &s.watch
	if !w.isReporting {
		w.reportsSince = s.now()
	}
	if w.isReporting = live == clusterID; w.isReporting || err != nil && !s.view().declared.TakeOver {
		w.silentSince = s.now()
	}
	if w.isReporting && time.Duration(s.now()-w.reportsSince) >= renewInterval {
		seen.running = "the original has reported to its primary at " + address
	}
}

// lookForOriginal is the round of a node that holds back.
func (s *Service) lookForOriginal(ctx context.Context, clusterID string, at situation) {
	seen, st := s.look(ctx, clusterID, at), s.view()
	original, obstacle, silence := s.existingOriginal(&st), "", time.Duration(s.now()-s.watch.silentSince)
	switch {
	case original != "":
		obstacle = "the original still exists in " + original
	case seen.failure != nil:
		obstacle = seen.failure.Error()
	case s.watch.hasArchived && silence < silenceTimeout:
		obstacle = "the original is still archiving its log"
	}
	s.mu.Lock()
	if s.state.holdsBack() {
		s.state.Copy, s.state.obstacle, s.state.runningPrimary = cmp.Or(seen.running, s.state.Copy), obstacle, s.watch.runningPrimary
		s.state.declared.TakeOver = s.state.declared.TakeOver && seen.running == "" && !seen.hasPrimary
	}
	st = s.state
	s.mu.Unlock()
	s.save()
	if !at.isLeader || !at.knowsRole || !st.holdsBack() {
		return
	}
	isUnopposed := st.Copy == "" && obstacle == ""
	switch {
	case seen.isBlank && !st.isReplaced() && (isUnopposed || !s.c.Role().IsInvolved()):
		s.makeClaim(st.Claim, st.Claim.successor(nil))
	case isUnopposed && silence >= silenceTimeout, st.declared.TakeOver && silence >= takeOverTimeout:
		s.c.Runtime.Logger.Warn("this cluster takes over from its original", "silence", silence.Round(time.Second),
			"requested", st.declared.TakeOver)
		s.makeClaim(st.Claim, st.Claim.successor(slices.Concat(st.Claim.Replaces, seen.claims)))
	}
}

// existingOriginal returns where the original is known to exist, or "".
func (s *Service) existingOriginal(st *standing) string {
	if st.here.isNextTo(st.Place) && s.c.HasVolume(st.Place.Dir) {
		return st.Place.Dir
	}
	return st.declared.Original
}
