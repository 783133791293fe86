package bench

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
)

// link is a worker's connection to one server.
type link struct {
	*respcluster.Link

	// State of the current batch.

	out  []byte // encoded commands
	sent []int  // their indexes in worker.outcomes
}

// exchange sends the commands and calls take for each reply.
func (l *link) exchange(ctx context.Context, timeout time.Duration, take func()) error {
	return l.Exchange(ctx, timeout, l.out, len(l.sent), take)
}
