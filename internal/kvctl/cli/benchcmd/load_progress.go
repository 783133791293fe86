package benchcmd

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/load"
)

// printLoadProgress prints a status line every few seconds until ctx is done.
func printLoadProgress(ctx context.Context, l *load.Load, out io.Writer) {
	const interval = 5 * time.Second
	var before uint64
	for ticker := time.NewTicker(interval); ; {
		select {
		case <-ctx.Done():
			ticker.Stop()
			return
		case <-ticker.C:
		}
		s := l.Stats()
		operations := s.Total.Reads.Succeeded + s.Total.Writes.Succeeded
		fmt.Fprintf(out, "%d of %d keys written, %d operations/s, longest pause %s, %d wrong replies",
			s.Written, s.Keys, (operations-before)/uint64(interval/time.Second),
			s.Total.LongestPause().Millis.Rounded(), s.Violations.Total())
		if operations == before && s.LastError != "" {
			fmt.Fprintf(out, "; all requests are failing: %s", s.LastError)
		}
		fmt.Fprintln(out)
		before = operations
	}
}
