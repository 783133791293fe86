package display

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// ProgressLine formats rebalance progress as a bar followed by totals.
func ProgressLine(s *target.Summary) string {
	done := ShareDone(s)
	text := fmt.Sprintf("%s %3.0f%%  %d of %d replicas", Bar(done, 10), 100*done, s.MovesDone, s.MovesTotal)
	if s.BytesTotal > 0 {
		text += fmt.Sprintf(", %s of %s", units.Bytes(s.BytesDone), units.Bytes(s.BytesTotal))
	}
	if s.ETASeconds > 0 {
		text += fmt.Sprintf(", about %s left", time.Duration(s.ETASeconds)*time.Second)
	}
	return text
}

// ShareDone returns how much of a rebalance is done, from 0 to 1.
func ShareDone(s *target.Summary) float64 {
	done := float64(s.MovesDone) / float64(max(s.MovesTotal, 1))
	if s.BytesTotal > 0 && s.MovesDone < s.MovesTotal { // a single move can take minutes
		done = max(done, min(0.99, float64(s.BytesDone)/float64(s.BytesTotal)))
	}
	return done
}

// Bar draws a fraction from 0 to 1 as a bar of the given width.
func Bar(share float64, width int) string {
	full := int(share*float64(width) + 0.5)
	full = min(max(full, 0), width)
	return strings.Repeat("█", full) + strings.Repeat("░", width-full)
}
