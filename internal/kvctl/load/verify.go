package load

import (
	"context"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// Verify reads back and checks every key. It may be called during Run, in which case each worker pauses while its keys
// are read. It retries until all keys are read or ctx is done. Unread keys count as neither lost nor correct, and leave
// Read less than Keys.
func (l *Load) Verify(ctx context.Context) *Verification {
	v := &verifier{result: Verification{Keys: l.options.Keys}}
	// Use new connections, so that per-connection state cannot affect the result, and prefer nodes that Run does not use for these keys.
	generator := l.generator
	generator.ReadOffset++
	loadgen.Run(generator, func(w *loadgen.Worker) { v.verify(ctx, w, l.checkers[w.Index]) })
	return &v.result
}

type verifier struct {
	mu     sync.Mutex
	result Verification // guarded by mu
}

func (v *verifier) verify(ctx context.Context, w *loadgen.Worker, c *checker) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for batch := range c.sweep(w, loadgen.Read, c.load.options.FillPipeline) {
		unread := w.Retry(ctx, batch, (*loadgen.Command).Failed, func(pending []*loadgen.Command) {
			sent := time.Now()
			w.Send(ctx, pending)
			for _, read := range pending {
				if !read.Failed() {
					v.recordRead(c, read, sent)
				}
			}
		})
		if len(unread) > 0 {
			v.mu.Lock()
			v.result.LastError = unread[0].Err.Error()
			v.mu.Unlock()
			return
		}
	}
}

func (v *verifier) recordRead(c *checker, read *loadgen.Command, sent time.Time) {
	mustExist := c.register(read).current > 0
	seen := c.observe(read, sent)

	v.mu.Lock()
	defer v.mu.Unlock()
	v.result.Read++
	if mustExist {
		v.result.Acknowledged++
	}
	if seen == nil {
		return
	}
	switch seen.Fault {
	case FaultLate:
		v.result.Late++
	case FaultOlder:
		v.result.Lost++
	default:
		v.result.Wrong++
	}
	v.result.Samples = addSample(v.result.Samples, *seen)
}
