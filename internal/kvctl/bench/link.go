package bench

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
)

// link is a worker's connection to one server.
type link struct {
	*respcluster.Link

	// Of the turn under way:

	out  []byte // the commands
	sent []int  // which outcomes they are
}

// exchange sends the commands and calls take for each answer.
func (l *link) exchange(ctx context.Context, timeout time.Duration, take func()) error {
	return l.Exchange(ctx, timeout, l.out, len(l.sent), take)
}
