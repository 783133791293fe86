package backups

import (
	"context"
	"sync/atomic"
	"time"
)

// A standby archives nothing, so a primary has to archive the rest of its log before it becomes one. It has no standby meanwhile,
// and with maxLoss its successor accepts no writes, so that round does not wait for a proof of leadership.

// flushes counts the calls of Archiver.Flush.
type flushes struct {
	asked, served atomic.Uint64
}

func (f *flushes) isPending() bool { return f.served.Load() < f.asked.Load() }

// Flush starts a round at once. The result reports whether that has ended, with or without success.
func (a *Archiver) Flush() (ended func() bool) {
	serial := a.flushes.asked.Add(1)
	return func() bool { return a.flushes.served.Load() >= serial || !a.isEnabled() }
}

func (a *Archiver) isEnabled() bool { return ArchivingEnabled(a.router.Map()) && a.openLocation != nil }

// sleepUntilFlush waits for d, or until Flush is called.
func (a *Archiver) sleepUntilFlush(ctx context.Context, d time.Duration) error {
	step := d
	if a.hasStandby() {
		step = a.rt.Timing.Tick
	}
	for ; d > 0 && !a.flushes.isPending(); d -= step {
		if err := a.rt.Sleep(ctx, step); err != nil {
			return err
		}
	}
	return nil
}
