package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/tasks"
)

// closeTimeout is how long a primary tries to reach its last point before it accepts writes again.
const closeTimeout = 10 * time.Second

// refuseSwitchover returns why the primary does not hand over to the sender of the latest report, or "".
func (s *session) refuseSwitchover(v *shared) string {
	s.mu.Lock()
	p, known := s.issued[v.report.Request.After]
	s.mu.Unlock()
	switch {
	case !known || time.Since(p.begun) > requestLifetime || v.report.From != v.record.Standby:
		return "the request reached the primary too late, or after an election: try again"
	case s.isReshaping():
		return refusalReshaping
	}
	return ""
}

// probeStandby returns why the primary could not follow its standby, or "". It tests only an address that has no bucket to fall back on.
func (s *session) probeStandby(ctx context.Context, standby string) (refusal string) {
	f := s.host.Map().Settings.Follow
	if f.Address == "" || f.Location.URL != "" {
		return ""
	}
	l := newLink(f.Address, s.opts.Access)
	defer l.close()
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	reply, err := call[vacancy](ctx, l, callVacancy, nil)
	if err == nil && reply.Cluster != standby {
		err = fmt.Errorf("%s is cluster %.32q", f.Address, reply.Cluster)
	}
	if err == nil {
		return ""
	}
	return fmt.Sprintf("with maxLoss, this cluster accepts writes only while the other follows it, but the primary cannot reach it (%v). "+
		"Nothing was changed; correct the primary's follow address, or its login (spec.follow.loginSecretName, --follow-login)", err)
}

const refusalReshaping = "the primary is splitting or merging partitions: try again when that has finished"

func (s *session) isReshaping() bool {
	m := s.host.Map()
	return slices.ContainsFunc(m.Merges(), ring.Merge.IsPending) ||
		slices.ContainsFunc(m.Splits, func(split ring.Split) bool { return !split.Done && !split.Merged })
}

// handOver works in phaseClosing. It fences all partitions and takes the last point, or else reopens them.
func (s *session) handOver(ctx context.Context) error {
	r := s.view().record
	s.tellNodes(ctx, callRefresh, nil) // from the first refusal on, their stale reads must show one point
	last, err := s.awaitLastPoint(ctx)
	switch {
	case err != nil:
		return s.refuseHandover(ctx, r.Request, "the primary could not stop all partitions at one point: "+err.Error())
	case s.isReshaping():
		return s.refuseHandover(ctx, r.Request, refusalReshaping)
	}
	last.Successor = r.Standby
	return s.change(ctx, func(r *record) { r.Phase, r.Point, r.Request = phaseHandedOver, last, "" })
}

// refuseHandover answers the request for a switchover, and returns to phasePrimary.
func (s *session) refuseHandover(ctx context.Context, request, refusal string) error {
	s.update(func() { s.answers = append(s.answers, Answer{Request: request, Refusal: refusal}) })
	return s.change(ctx, func(r *record) { r.Phase, r.Request = phasePrimary, "" })
}

// awaitLastPoint repeats lastPoint for up to closeTimeout.
func (s *session) awaitLastPoint(ctx context.Context) (*Point, error) {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	p, err := s.lastPoint(ctx)
	for err != nil && tasks.Sleep(ctx, tickInterval) == nil {
		previous := err
		if p, err = s.lastPoint(ctx); err != nil && ctx.Err() != nil {
			return nil, previous // the attempt that was cut off says only that the time is over
		}
	}
	return p, err
}

// lastPoint returns a point after which no partition can change.
func (s *session) lastPoint(ctx context.Context) (*Point, error) {
	fenced := s.host.SlotMap().InOrder()
	if err := s.stepEach(ctx, standbysteps.Fence, fenced); err != nil {
		return nil, err
	}
	p, _, err := s.takePoint(ctx)
	if err == nil && !slices.Equal(p.slotMap().InOrder(), fenced) {
		err = errors.New("a partition has just split or merged")
	}
	return p, err
}

// awaitSuccessor works in phaseHandedOver. Only an interruption ends it, unless a failover reopens the cluster.
func (s *session) awaitSuccessor(ctx context.Context, failover bool) error {
	r := s.view().record
	if err := s.stepEach(ctx, standbysteps.Fence, r.Point.slotMap().InOrder()); err != nil { // a power loss may have undone that
		return err
	}
	s.update(func() { s.fenced = true })
	if failover {
		return s.beginPromotion(ctx, Timeline{Previous: r.Standby, Failover: true}, false)
	}
	if err := s.publish(ctx, r.Point); err != nil {
		return err
	}
	s.setProblem(nil)
	s.tellNodes(ctx, callRefresh, nil)
	<-ctx.Done()
	return ctx.Err()
}
