package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// Load is a self-checking load generator for one cluster. All methods are safe for concurrent use, but only one Fill or
// Run may be active at a time.
type Load struct {
	options   Options
	generator loadgen.Options
	checkers  []*checker // one for each worker
	recorder  *recorder
	running   atomic.Bool
}

// ErrRunning is returned by Fill and Run if either is already running.
var ErrRunning = errors.New("the load generator is already running")

// New validates the options and returns an idle Load.
func New(options Options) (*Load, error) {
	o, err := options.withDefaults()
	if err != nil {
		return nil, err
	}
	l := &Load{options: o, generator: o.generator(), recorder: newRecorder(o.Prefix, o.Workers, time.Now())}
	if err := l.generator.Check(); err != nil {
		return nil, err
	}
	for i := range o.Workers {
		l.checkers = append(l.checkers, newChecker(l, i))
	}
	return l, nil
}

// Fill writes every key once, ignoring Rate and ReadFraction. It returns nil once all writes are acknowledged, or the
// error of ctx.
func (l *Load) Fill(ctx context.Context) error {
	if err := l.work(ctx, (*checker).fill, loadgen.Write); err != nil {
		return err
	}
	return ctx.Err()
}

// Run reads and writes until ctx is done, and then returns nil.
func (l *Load) Run(ctx context.Context) error {
	var kinds []loadgen.Kind
	if l.options.ReadFraction > 0 {
		kinds = append(kinds, loadgen.Read)
	}
	if l.options.ReadFraction < 1 {
		kinds = append(kinds, loadgen.Write)
	}
	return l.work(ctx, (*checker).run, kinds...)
}

func (l *Load) work(ctx context.Context, part func(*checker, context.Context, *loadgen.Worker), kinds ...loadgen.Kind) error {
	if !l.running.CompareAndSwap(false, true) {
		return ErrRunning
	}
	defer l.running.Store(false)
	l.recorder.begin(time.Now(), kinds...)
	loadgen.Run(l.generator, func(w *loadgen.Worker) { part(l.checkers[w.Index], ctx, w) })
	l.recorder.stop(time.Now())
	return nil
}

// cleanPipeline is the number of keys that a worker deletes at once.
const cleanPipeline = 500

// Clean deletes all keys of the load, retrying until ctx is done. Verification is impossible afterwards.
func (l *Load) Clean(ctx context.Context) error {
	generator := l.generator
	generator.Checked, generator.Unordered = false, true
	errs := make([]error, generator.Workers)
	loadgen.Run(generator, func(w *loadgen.Worker) {
		for batch := range l.checkers[w.Index].sweep(w, loadgen.Delete, cleanPipeline) {
			left := w.Retry(ctx, batch, (*loadgen.Command).Failed, func(pending []*loadgen.Command) { w.Send(ctx, pending) })
			if len(left) > 0 {
				errs[w.Index] = fmt.Errorf("delete the keys with the prefix %s: %w", l.options.Prefix, left[0].Err)
				return
			}
		}
	})
	return cmp.Or(errs...)
}

// Phase begins a new phase of that name in the statistics.
func (l *Load) Phase(name string) { l.recorder.mark(name, time.Now()) }

// SetAddresses replaces the addresses. Each worker reconnects before its next operation, which spreads connections over
// the new list. It panics if addresses is empty.
func (l *Load) SetAddresses(addresses []string) {
	if len(addresses) == 0 {
		panic("load: no address")
	}
	l.generator.Addresses.Set(addresses)
}

// Stats returns a snapshot of the statistics. Operations in flight count with their elapsed time.
func (l *Load) Stats() Stats {
	s := l.recorder.snapshot(time.Now())
	s.Running = l.running.Load()
	s.Prefix, s.Keys = l.options.Prefix, l.options.Keys
	for _, c := range l.checkers {
		s.Written += int(c.written.Load())
	}
	return s
}

// recordViolation logs and counts v, which may be nil.
func (l *Load) recordViolation(v *Violation) {
	if v == nil {
		return
	}
	if v.Fault != FaultLate {
		l.options.Logger.Error("wrong reply", "violation", v.String())
	}
	l.recorder.addViolation(*v)
}
