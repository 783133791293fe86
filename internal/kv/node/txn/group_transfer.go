package txn

import (
	"errors"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
)

// renewEvery is how often a transfer asks the participants that get no blocks whether a backup or a split waits for its locks.
const renewEvery = 50 * time.Millisecond

// stager sends the large values and writes of a group to their partitions. It implements workspace.Stager.
//
// To the rest of the cluster, that is a long command (see package stall): calls that wait for its keys do not time out, and recovery
// leaves its locks alone. Both end within stall.Max of the last block that got through.
type stager struct {
	group              *commitGroup
	renewedAt          int64
	watchdog, previous *stall.Watchdog // they overlap, because a new one is silent at first
	replaceWatchdogAt  int64
}

// transfer stages the values of an execution whose keys are locked, and reports whether that succeeded. With byBlock, each block needs
// admission.
func (g *commitGroup) transfer(r *workspace.Result, byBlock bool) bool {
	return len(r.Transfers) == 0 || g.stage(func(s *stager) (err error) {
		var to workspace.Stager = s
		if byBlock {
			to = &admittingStager{stager: s, addsData: true}
		}
		for i := 0; i < len(r.Transfers) && err == nil; i++ {
			err = r.Transfers[i].Send(to)
		}
		return err
	})
}

// stage calls send with a stager. If that fails, the group starts over or is answered, and stage returns false.
func (g *commitGroup) stage(send func(*stager) error) bool {
	s := &stager{group: g, renewedAt: g.svc.rt.Clock.Monotonic()}
	s.reportProgress()
	err := send(s)
	if s.watchdog.Stop(); s.previous != nil {
		s.previous.Stop()
	}
	var failure *workspace.Failure
	if errors.As(err, &failure) {
		g.failLock(failure.Result)
	}
	return failure == nil
}

func (s *stager) Read(r twophase.Request) twophase.Result { return s.group.query(r)[0] }

func (s *stager) Stage(blocks ...workspace.Block) error {
	g := s.group
	requests := make([]twophase.Request, len(blocks))
	for i, b := range blocks {
		requests[i] = g.locks.Stage(b.Partition, b.Key, b.Part, b.Data)
	}
	if now := g.svc.rt.Clock.Monotonic(); now-s.renewedAt >= renewEvery.Nanoseconds() {
		s.renewedAt, requests = now, append(requests, g.locks.Renew(requests)...)
	}
	for i, r := range g.query(requests...) {
		if r.Status != twophase.OK || i < len(blocks) && !twophase.IsStaged(r) {
			return &workspace.Failure{Result: r}
		}
	}
	for _, b := range blocks { // the partitions now count what has arrived
		if i := slices.IndexFunc(g.held.growth, func(d capacity.Demand) bool { return d.Partition == b.Partition }); i >= 0 {
			arrived := min(g.held.growth[i].Growth, int64(len(b.Data)))
			g.held.growth[i].Growth -= arrived
			g.svc.ledger.ReleaseTxn([]capacity.Demand{{Partition: b.Partition, Growth: arrived}})
		}
	}
	s.reportProgress()
	return nil
}

func (s *stager) reportProgress() {
	if now := s.group.svc.rt.Clock.Monotonic(); now >= s.replaceWatchdogAt || s.watchdog == nil {
		if s.previous != nil {
			s.previous.Stop()
		}
		s.previous, s.watchdog, s.replaceWatchdogAt = s.watchdog, s.group.svc.stalls.Watch(nil), now+(stall.Max/2).Nanoseconds()
	}
}
