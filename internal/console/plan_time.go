package console

import (
	"context"
	"net/url"
	"time"

	"github.com/ringkv/ringkv/internal/kv/coordinator"
	"github.com/ringkv/ringkv/internal/ops/forecast"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Copied is how many bytes of partitions a node has received, and how long it took, as if one had come after the other.
type Copied struct {
	Bytes   uint64  `json:"bytes"`
	Seconds float64 `json:"seconds"`
}

const (
	// stepTime is what a copy takes without its data: its group agrees on it in several steps.
	stepTime = 250 * time.Millisecond
	// enoughToTell is how much data says how fast it is copied. Less is copied while the steps are made.
	enoughToTell = 64 << 20
)

// howLong says how long the moves of a plan take. plusData: and as long as it takes to copy the data, of which nothing is
// known, because these nodes have not copied much yet.
func (c *Console) howLong(ctx context.Context, o *target.Observation, f *forecast.Forecast) (seconds float64, plusData bool) {
	seconds = float64(f.Moves) * stepTime.Seconds()
	if f.Bytes < enoughToTell {
		return seconds, false
	}
	sum := Copied{}
	reports, _ := c.look.answers(ctx, url.Values{"part": {partCopied}})
	for _, r := range reports {
		if r.Copied != nil {
			sum.Bytes, sum.Seconds = sum.Bytes+r.Copied.Bytes, sum.Seconds+r.Copied.Seconds
		}
	}
	limit := 0.0 // of all nodes that send
	if o.Record != nil && o.Record.Map != nil {
		limit = float64(o.Record.Map.Settings.SnapshotBytesPerSecond) * float64(len(reports))
	}
	pace := 0.0
	if sum.Bytes >= enoughToTell && sum.Seconds > 0 {
		pace = float64(sum.Bytes) / sum.Seconds * float64(min(f.Moves, coordinator.DefaultMaxConcurrentMoves))
	}
	switch {
	case pace == 0 && limit == 0:
		return seconds, true
	case pace == 0 || limit > 0 && limit < pace:
		pace = limit
	}
	return max(seconds, float64(f.Bytes)/pace), false
}
