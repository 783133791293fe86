package console

import (
	"context"
	"net/url"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/ops/forecast"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// TransferStats is the amount of partition data that a node has received, and the sum of the durations of those
// transfers.
type TransferStats struct {
	Bytes   uint64  `json:"bytes"`
	Seconds float64 `json:"seconds"`
}

const (
	// moveOverhead is the duration of a move without data, which takes several rounds of consensus.
	moveOverhead = 250 * time.Millisecond
	// minSampleBytes is the least amount of data that gives a meaningful transfer rate. Less than that is copied within
	// moveOverhead.
	minSampleBytes = 64 << 20
)

// estimateDuration estimates how long the moves of a plan take. plusData is true if the estimate excludes copying the
// data, because the nodes have not transferred enough yet to know the rate.
func (c *Console) estimateDuration(ctx context.Context, o *target.Observation, f *forecast.Forecast) (seconds float64, plusData bool) {
	seconds = float64(f.Moves) * moveOverhead.Seconds()
	if f.Bytes < minSampleBytes {
		return seconds, false
	}
	sum := TransferStats{}
	reports, _ := c.collector.gather(ctx, url.Values{"part": {partCopied}})
	for _, r := range reports {
		if r.Copied != nil {
			sum.Bytes, sum.Seconds = sum.Bytes+r.Copied.Bytes, sum.Seconds+r.Copied.Seconds
		}
	}
	limit := 0.0 // combined rate limit of all senders
	if o.Record != nil && o.Record.Map != nil {
		limit = float64(o.Record.Map.Settings.SnapshotBytesPerSecond) * float64(len(reports))
	}
	rate := 0.0
	if sum.Bytes >= minSampleBytes && sum.Seconds > 0 {
		rate = float64(sum.Bytes) / sum.Seconds * float64(min(f.Moves, coordinator.DefaultMaxConcurrentMoves))
	}
	switch {
	case rate == 0 && limit == 0:
		return seconds, true
	case rate == 0 || limit > 0 && limit < rate:
		rate = limit
	}
	return max(seconds, float64(f.Bytes)/rate), false
}
