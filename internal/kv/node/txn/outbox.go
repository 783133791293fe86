package txn

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
)

const (
	// A submission has at most this many calls and bytes.
	maxSubmittedCalls, maxSubmittedBytes = 256, 128 << 10
	// maxOutstandingBytes limits what a node has submitted. Further calls wait on their own node, and can fail there without doubt.
	maxOutstandingBytes = 1 << 20
	// submissionsPerCommit is how many submissions a node sends in the time that one of them takes, up to maxSpacing.
	submissionsPerCommit = 8
	maxSpacing           = 5 * time.Millisecond
	// A call is submitted only if it has a submitShare-th of its timeout left, which is more than a commitShare-th.
	submitShare = 7
)

// sharedCall is a call that waits for an epoch.
type sharedCall struct {
	twophase.SharedCall
	call    *command.Call // valid until it has its outcome
	encoded []byte
	due     stall.Deadline
	locking locking

	outcome twophase.Outcome
	done    func() // nil once it has its outcome; guarded by outbox.mu
}

// outbox sends a node's calls to the sequencer. A lone call leaves at once. While submissions are outstanding, it spaces them, so that
// more calls share one when the cluster is slower. It is safe for concurrent use.
type outbox struct {
	svc *Service

	mu               sync.Mutex
	waiting          []*sharedCall
	outstanding      []*submitted // oldest first
	outstandingBytes int
	spacing, nextAt  int64 // monotonic
	hasTimer         bool
}

// endings collects calls that have got their outcomes, to be resumed once the outbox is unlocked.
type endings []func()

func (e *endings) add(c *sharedCall, o twophase.Outcome) {
	if c.done != nil {
		*e = append(*e, c.done)
		c.outcome, c.done = o, nil
	}
}

func (e endings) run() {
	for _, done := range e {
		done()
	}
}

func withStatus(s twophase.Status) twophase.Outcome {
	return twophase.Outcome{Result: twophase.Result{Status: s}}
}

func (o *outbox) add(c *sharedCall) {
	o.update(func(int64, *endings) { o.waiting = append(o.waiting, c) })
}

// update calls change with the lock held and the monotonic time, and then submits the calls that need not wait.
func (o *outbox) update(change func(now int64, ended *endings)) {
	var ended endings
	now := o.svc.rt.Clock.Monotonic()
	o.mu.Lock()
	change(now, &ended)
	ready := o.takeReady(now, &ended)
	o.mu.Unlock()
	for _, s := range ready {
		s.send()
	}
	ended.run()
}

func (o *outbox) takeReady(now int64, ended *endings) (ready []*submitted) {
	if len(o.waiting) > 0 && len(o.outstanding) > 0 && now < o.nextAt {
		if !o.hasTimer {
			o.hasTimer = true
			o.svc.rt.AfterFunc(time.Duration(o.nextAt-now), func() { o.update(func(int64, *endings) { o.hasTimer, o.nextAt = false, 0 }) })
		}
		return nil
	}
	for len(o.waiting) > 0 && o.outstandingBytes < maxOutstandingBytes {
		if s := o.take(now, ended); len(s.calls) > 0 {
			o.outstanding, o.outstandingBytes, o.nextAt = append(o.outstanding, s), o.outstandingBytes+s.bytes, now+o.spacing
			ready = append(ready, s)
		}
	}
	return ready
}

// take removes the first waiting call, and those that can be submitted with it.
func (o *outbox) take(now int64, ended *endings) *submitted {
	s := &submitted{outbox: o, id: o.svc.peers.NextID(), sentAt: now}
	s.primary, s.sequencer = o.svc.firstAvailable()
	s.locking = o.waiting[0].locking
	o.waiting = slices.DeleteFunc(o.waiting, func(c *sharedCall) bool {
		switch {
		case s.sequencer == "":
			ended.add(c, withStatus(twophase.Interrupted))
		case c.locking != s.locking, len(s.calls) == maxSubmittedCalls || s.bytes >= maxSubmittedBytes:
			return false
		case !o.expireWaiting(c, now, ended):
			s.calls, s.bytes = append(s.calls, c), s.bytes+len(c.encoded)
		}
		return true
	})
	return s
}

// firstAvailable returns the first partition that has a leader within reach, and that leader, or "" without one. That is the sequencer, so
// the partition's elections replace one that has failed.
func (s *Service) firstAvailable() (partition uint32, leader cluster.NodeID) {
	keys := s.router.Keys()
	for p := range keys.Partitions {
		if leader := s.router.Leader(p); keys.Exists(p) && leader != "" && (leader == s.rt.ID || s.peers.Linked(leader)) {
			return p, leader
		}
	}
	return 0, ""
}

// expireWaiting ends a call that is too late to be submitted, and reports whether it did.
func (o *outbox) expireWaiting(c *sharedCall, now int64, ended *endings) bool {
	isLate := o.svc.rt.IsStopping() || c.due.At()-now < o.svc.rt.CallTimeout.Nanoseconds()/submitShare
	if isLate {
		ended.add(c, withStatus(twophase.Interrupted))
	}
	return isLate
}

// expire ends the calls whose deadline is not after the given time, and asks for the outcome of submissions whose sequencer may have
// failed.
func (o *outbox) expire(at int64) {
	var doubted []*submitted
	o.update(func(now int64, ended *endings) {
		o.waiting = slices.DeleteFunc(o.waiting, func(c *sharedCall) bool { return o.expireWaiting(c, now, ended) })
		for _, s := range slices.Clone(o.outstanding) {
			if !s.expire(at, ended) && s.isDoubted(now) {
				doubted = append(doubted, s)
			}
		}
	})
	for _, s := range doubted {
		s.resolve()
	}
}
