package e2e

import (
	"context"
	"math/rand/v2"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"

	"github.com/ringkv/ringkv/test/catalog"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// searches runs a catalog in the background. It is so large that no document is replaced.
type searches struct {
	catalog *catalog.Catalog
	cancel  func()
	done    chan struct{}
	wrong   error // set before done is closed
}

func startSearches(ctx context.Context, options redis.Options) *searches {
	GinkgoHelper()
	framework.Step("create an index, and start writing and searching documents")
	s := &searches{catalog: &catalog.Catalog{Size: 1_000_000, Padding: 100}, done: make(chan struct{})}
	s.catalog.Connect(options)
	Expect(s.catalog.Create(ctx)).To(Succeed())
	ctx, s.cancel = context.WithCancel(ctx)
	go func() {
		defer close(s.done)
		defer s.catalog.Close()
		s.wrong = s.catalog.Run(ctx, rand.New(rand.NewPCG(uint64(GinkgoRandomSeed()), 0)))
	}()
	return s
}

func (s *searches) stop() {
	s.cancel()
	<-s.done
}

// expectHealthy waits until more documents have been written and found, and returns their number.
func (s *searches) expectHealthy(ctx context.Context) (written int) {
	GinkgoHelper()
	before, _ := s.catalog.Progress()
	framework.Within(ctx, framework.WriteAccepted, func(g Gomega) {
		select {
		case <-s.done:
			StopTrying("the searches have ended").Wrap(s.wrong).Now()
		default:
		}
		var lastErr error
		written, lastErr = s.catalog.Progress()
		// The first batch may have been written before this call.
		g.Expect(written).To(BeNumerically(">", before+catalog.Batch), "documents; last error: %v", lastErr)
	})
	framework.Step("documents: %d", written)
	return written
}
