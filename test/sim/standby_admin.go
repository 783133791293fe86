package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// administrator uses the commands of kvctl standby during the faults. It repeats a promotion until that succeeds.
type administrator struct {
	*pair
	standby  *site
	timeline uint64
	// promoting is the promotion in progress, or "".
	promoting cluster.StandbyAction
	attempt   int // replies to earlier attempts are ignored
	lastError error
	until     int64 // when the faults end
	stopped   bool
	failover  *failover // nil unless one has completed
	// failoverAt is when the failover was first requested.
	failoverAt int64
}

// commandTimeout is how long the administrator waits for a command.
const commandTimeout = 30 * time.Second

// operate makes a call on any node of a cluster.
func operate[T any](s *site, name string, serve func(context.Context, *managers) (T, error), reply func(T, error)) {
	way := path{to: s.anyMachine(), latency: 10 * time.Millisecond}
	send(context.Background(), way, name, func(ctx context.Context, m *managers) (T, error) {
		ctx, cancel := context.WithTimeout(ctx, commandTimeout)
		defer cancel()
		return serve(ctx, m)
	}, reply)
}

// insist repeats a call until it succeeds. It returns nil if the run has failed.
func insist[T any](s *site, goal string, serve func(context.Context, *managers) (*T, error)) (result *T) {
	why, waiting := "no response", false
	s.pair.await(goal, func() string {
		if result != nil {
			return ""
		}
		if !waiting {
			waiting = true
			operate(s, goal, serve, func(value *T, err error) {
				if waiting = false; err == nil {
					result = value
				} else {
					why = err.Error()
				}
			})
		}
		return why
	})
	return result
}

// action returns the call that performs an action on the cluster.
func (s *site) action(a cluster.StandbyAction, timeline uint64) func(context.Context, *managers) (*cluster.StandbyResult, error) {
	return func(ctx context.Context, m *managers) (*cluster.StandbyResult, error) {
		return m.standby.Standby(ctx, cluster.StandbyRequest{ClusterID: s.store.record.ClusterID, Action: a, Timeline: timeline})
	}
}

// start works for the given time. A failover, and what causes it, falls into the second half.
func (a *administrator) start(d time.Duration) {
	a.until = a.now + int64(d)
	a.next()
	if a.config.Standby.Failover == "" {
		return
	}
	random := a.standby.random("failover")
	a.after(between(random, d/2, d-time.Second), nil, func() {
		a.standby.other().loseRegion(a.config.Standby.Failover)
		a.after(between(random, 0, time.Second), nil, func() { a.begin(cluster.ActionFailover) })
	})
}

// next runs another command after a while.
func (a *administrator) next() {
	random := a.sites[0].random("administrator")
	a.after(between(random, 0, 3*time.Second), nil, func() {
		switch asked, n := cluster.MillisOf(a.trueTime()), random.IntN(6); {
		case a.now >= a.until || a.failoverAt != 0:
		case n == 0:
			a.do(cluster.ActionWait, 0, a.next, func(r *cluster.StandbyResult) {
				if r.Point < asked {
					a.fail("standby wait began at %d, but returned with the earlier point %d", asked, r.Point)
				}
				a.next()
			})
		case n == 1 || a.config.Standby.Steady:
			a.do(cluster.ActionVerify, 0, a.next, func(r *cluster.StandbyResult) { a.checkVerified(r); a.next() })
		default:
			a.begin(cluster.ActionSwitchover)
		}
	})
}

// do performs an action on the standby, and then calls failed or succeeded, unless another action has begun meanwhile.
func (a *administrator) do(action cluster.StandbyAction, timeline uint64, failed func(), succeeded func(*cluster.StandbyResult)) {
	a.attempt++
	s, attempt := a.standby, a.attempt
	operate(s, string(action), s.action(action, timeline), func(r *cluster.StandbyResult, err error) {
		if action != cluster.ActionStatus {
			a.lastError = err
			a.logf("standby %s (timeline %d) on %s: %v", action, timeline, s.name, err)
		}
		switch {
		case attempt != a.attempt || a.stopped:
		case err != nil:
			a.after(200*time.Millisecond, nil, func() {
				if attempt == a.attempt {
					failed()
				}
			})
		default:
			succeeded(r)
		}
	})
}

// begin starts a promotion, and gives up on any other command.
func (a *administrator) begin(action cluster.StandbyAction) {
	if a.failover != nil {
		return
	}
	if a.promoting = action; action == cluster.ActionFailover {
		a.failoverAt = a.now
	}
	a.promote()
}

// promote asks for the standby's timeline, and requests the next one. An earlier request may have succeeded without a response.
func (a *administrator) promote() {
	a.do(cluster.ActionStatus, 0, a.promote, func(r *cluster.StandbyResult) {
		switch {
		case r.Status.Role == cluster.Primary && r.Status.Timeline >= a.timeline:
			a.notePromotion(r)
		default:
			a.do(a.promoting, r.Status.Timeline+1, a.promote, a.notePromotion)
		}
	})
}

func (a *administrator) notePromotion(r *cluster.StandbyResult) {
	a.standby, a.timeline, a.promoting = a.standby.other(), r.Status.Timeline, ""
	if r.Failover {
		a.failover = &failover{point: r.Point, requested: a.failoverAt}
		a.result.Failovers++
		return
	}
	a.result.Switchovers++
	a.next()
}

// pending describes the promotion in progress, or returns "".
func (a *administrator) pending() string {
	if a.promoting == "" {
		return ""
	}
	return fmt.Sprintf("%s on %s: %v", a.promoting, a.standby.name, a.lastError)
}

// checkVerified checks the result of ActionVerify, which is nil if the run has failed.
func (a *administrator) checkVerified(r *cluster.StandbyResult) {
	if r != nil && (r.Compared == 0 || len(r.Different) > 0) {
		a.fail("of %d partitions, %v differ between the primary and the standby", r.Compared, r.Different)
	}
}
