package redisimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A server does not know that writes have started to go elsewhere. A primary that Sentinel has replaced remains a primary until it is
// demoted, and slots can move to a node of a Redis Cluster that is not followed. This file finds out from the server's peers.

const (
	// surveyInterval is how often a Follower looks for new replicas and primaries.
	surveyInterval = time.Second
	// peerTimeout bounds a question whose answer is optional.
	peerTimeout = 2 * time.Second
	// maxPeers is how many Sentinels and how many replicas of a server are remembered.
	maxPeers = 32
)

// peers are the Sentinels and replicas that a server has had. They are kept in the checkpoint, because a replaced primary may have lost
// contact with all of them. The slices are replaced, never modified.
type peers struct {
	Sentinels []sentinel `json:"sentinels,omitempty"`
	Replicas  []string   `json:"replicas,omitempty"`
	// RunID identifies the process that had the Replicas. One of them can inherit the checkpoint.
	RunID string `json:"runID,omitempty"`
}

// withLatest returns a copy of list in which item is last, and replaces the elements that are the same.
func withLatest[T any](list []T, item T, same func(T) bool) []T {
	list = append(slices.DeleteFunc(slices.Clone(list), same), item)
	return list[max(len(list)-maxPeers, 0):]
}

func (s *replStream) knownPeers() peers {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.peers
}

func (s *replStream) noteSentinel(announced sentinel) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peers.Sentinels = withLatest(s.peers.Sentinels, announced, func(other sentinel) bool { return other.key() == announced.key() })
}

func (s *replStream) noteReplicas(info serverInfo) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.peers.RunID != info["run_id"] {
		s.peers.RunID, s.peers.Replicas = info["run_id"], nil
	}
	for _, address := range info.replicas() {
		s.peers.Replicas = withLatest(s.peers.Replicas, address, func(other string) bool { return other == address })
	}
}

// survey notes new replicas, and fails if a Redis Cluster has a primary that is not followed. It asks the servers in turn, and ignores
// one that does not answer, whose silence counts as lag. A cutover has stricter checks of its own.
func (f *Follower) survey(ctx context.Context) error {
	if f.claim.state != following || time.Since(f.surveyedAt) < surveyInterval {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	s := f.servers[f.surveys%len(f.servers)]
	var primaries []string
	if t, err := s.origin.topology(ctx); err == nil {
		s.noteReplicas(t.seed)
		primaries = t.addresses()
	}
	f.surveyedAt = time.Now()
	f.surveys++
	return f.checkFollowed(primaries)
}

// checkFollowed returns an error if any of the primaries is not followed.
func (f *Follower) checkFollowed(primaries []string) error {
	followed := f.Servers()
	for _, address := range primaries {
		if !slices.Contains(followed, address) {
			return newPrimaryError(address)
		}
	}
	return nil
}

func newPrimaryError(address string) error {
	return fmt.Errorf("%s has become a primary of the Redis Cluster, and its writes are not being copied: "+
		"run the command again with --replace", address)
}

// checkNotReplaced returns an error if another server has taken the place of a primary, or may be about to.
func (s *followedServer) checkNotReplaced(ctx context.Context, info serverInfo) error {
	s.noteReplicas(info)
	if err := s.askSentinels(ctx, info); err != nil {
		return err
	}
	now := info.replicas()
	if state := info["master_failover_state"]; state != "" && state != "no-failover" {
		return fmt.Errorf("%s is failing over to one of its replicas (%s): %s", s.origin, strings.Join(now, ", "), failoverAdvice)
	}
	for _, address := range s.replicas {
		if !slices.Contains(now, address) {
			return fmt.Errorf("%s lost its replica %s during the cutover, as in a failover: "+
				"check which server is the primary, and run the cutover against that one", s.origin, address)
		}
	}
	s.replicas = now
	return nil
}

const failoverAdvice = "when the failover is complete, stop --follow, and repeat the migration with the new primary"

// askSentinels checks that every known Sentinel regards the server as the primary. A Sentinel that has never answered this run may be
// shut down or need a password, so only its last announcement counts.
func (s *followedServer) askSentinels(ctx context.Context, info serverInfo) error {
	known := s.knownPeers()
	views, errs := make([]sentinelView, len(known.Sentinels)), make([]error, len(known.Sentinels))
	_ = inParallel(ctx, len(views), func(ctx context.Context, i int) error { // the calls return no errors
		timeout := connectTimeout
		if answers, asked := s.answering[known.Sentinels[i].key()]; !asked {
			timeout = peerTimeout
		} else if !answers {
			errs[i] = errors.ErrUnsupported // the source may be paused, so do not wait for it again
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		views[i], errs[i] = s.origin.askSentinel(ctx, known.Sentinels[i])
		return nil
	})
	var unanswered error
	var epoch int64
	for i, sentinel := range known.Sentinels {
		if errs[i] == nil {
			if err := views[i].check(s.origin, info); err != nil {
				return err
			}
		} else if s.answering[sentinel.key()] {
			unanswered = fmt.Errorf("cannot check that %s is still the primary: %w", s.origin, errs[i])
		}
		s.answering[sentinel.key()] = errs[i] == nil
		epoch = max(epoch, sentinel.Epoch, views[i].epoch)
	}
	for i, sentinel := range known.Sentinels {
		if errs[i] != nil && sentinel.Epoch == epoch && slices.Contains(known.Replicas, sentinel.Primary) {
			return replacedError(s.origin, sentinel.Primary)
		}
	}
	return unanswered
}

// check returns an error unless the server with the given INFO is the Sentinel's healthy primary. They are matched by run ID, because
// kvctl may use another address. A Sentinel has none for a moment after a failover.
func (v *sentinelView) check(server *Origin, info serverInfo) error {
	switch {
	case slices.Contains(v.flags, failingOver):
		return fmt.Errorf("a Sentinel is replacing %s with %s: %s", server, cmp.Or(v.promoted, "one of its replicas"), failoverAdvice)
	case v.runID != info["run_id"] && (v.runID != "" || v.primary != server.address):
		return replacedError(server, v.primary)
	case slices.Contains(v.flags, "s_down"):
		return fmt.Errorf("a Sentinel considers %s to be down, and may replace it: run the cutover when all Sentinels reach the primary", server)
	}
	return nil
}

func replacedError(server *Origin, primary string) error {
	return fmt.Errorf("a Sentinel has replaced %s with %s, which now receives the writes: "+
		"stop --follow, and repeat the migration with the new primary", server, primary)
}
