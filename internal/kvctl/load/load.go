package load

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// Load is a self-checking load generator for one cluster. All methods are safe for concurrent use, but only one Fill or
// Run may be active at a time.
type Load struct {
	options   Options
	addresses *addressBook
	limiter   *rate.Limiter // nil if the rate is unlimited
	workers   []*worker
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
	l := &Load{options: o, addresses: new(addressBook), recorder: newRecorder(time.Now())}
	l.addresses.addresses = o.Addresses
	if o.Rate > 0 {
		// A burst of 100 ms worth of operations compensates for timer granularity.
		l.limiter = rate.NewLimiter(rate.Limit(o.Rate), max(o.Pipeline, int(o.Rate/10)))
	}
	for i := range o.Workers {
		l.workers = append(l.workers, newWorker(l, i))
	}
	return l, nil
}

// Fill writes every key once, ignoring Rate and ReadFraction. It returns nil once all writes are acknowledged, or the
// error of ctx.
func (l *Load) Fill(ctx context.Context) error {
	if err := l.work(ctx, (*worker).fill, Write); err != nil {
		return err
	}
	return ctx.Err()
}

// Run reads and writes until ctx is done, and then returns nil.
func (l *Load) Run(ctx context.Context) error {
	var kinds []Kind
	if l.options.ReadFraction > 0 {
		kinds = append(kinds, Read)
	}
	if l.options.ReadFraction < 1 {
		kinds = append(kinds, Write)
	}
	return l.work(ctx, (*worker).run, kinds...)
}

func (l *Load) work(ctx context.Context, part func(*worker, context.Context), kinds ...Kind) error {
	if !l.running.CompareAndSwap(false, true) {
		return ErrRunning
	}
	defer l.running.Store(false)
	l.recorder.begin(time.Now(), kinds...)
	var all sync.WaitGroup
	for _, w := range l.workers {
		all.Go(func() {
			defer w.close()
			part(w, ctx)
		})
	}
	all.Wait()
	l.recorder.stop(time.Now())
	return nil
}

// Phase begins a new phase of that name in the statistics.
func (l *Load) Phase(name string) { l.recorder.mark(name, time.Now()) }

// SetAddresses replaces the addresses. Each worker reconnects before its next operation, which spreads connections over
// the new list. It panics if addresses is empty.
func (l *Load) SetAddresses(addresses []string) {
	if len(addresses) == 0 {
		panic("load: no address")
	}
	l.addresses.set(addresses)
}

// Stats returns a snapshot of the statistics. Operations in flight count with their elapsed time.
func (l *Load) Stats() Stats {
	now := time.Now()
	var open []pendingOp
	for _, w := range l.workers {
		if u := w.currentOp(); !u.startedAt.IsZero() {
			open = append(open, u)
		}
	}
	s := l.recorder.snapshot(now, open)
	s.Running = l.running.Load()
	s.Prefix, s.Keys = l.options.Prefix, l.options.Keys
	for _, w := range l.workers {
		s.Written += int(w.written.Load())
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
