package standby

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// memoryTimeout is how long a standby waits for memory that is about to be freed, as by spilling or after a merge.
const memoryTimeout = 3 * time.Second

var (
	errNoMemoryForData = problemf(cluster.StandbyNotEnoughRoom, "this standby has no memory for more of the primary's data: give its "+
		"nodes more memory, or add nodes")
	errNoSpaceForData = problemf(cluster.StandbyNotEnoughRoom, "this standby has no disk space for the primary's data: enlarge its "+
		"volumes, or add nodes")
)

// growth returns how much the data of each node grows at least between two points.
func (s *session) growth(current, target *Point) int64 {
	return (int64(target.Bytes) - int64(current.Bytes)) / int64(len(s.host.Map().Members))
}

// checkMemory returns a problem if the nodes cannot hold the data of the next point. Between points, there is no way back.
func (s *session) checkMemory(ctx context.Context, current, target *Point) error {
	v := s.view()
	fits := func() bool { return s.host.Fits(s.growth(current, target)) }
	if target.Bytes <= current.Bytes || v.record.isBetweenPoints() || fits() {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, memoryTimeout)
	defer cancel()
	if v.failover || poll(wait, fits) != nil {
		return errNoMemoryForData
	}
	return nil
}
