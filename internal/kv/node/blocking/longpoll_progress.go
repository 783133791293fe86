package blocking

import (
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// ReportProgress ends the wait of the watches that are parked on a partition. Their empty replies have the current revision.
func (svc *Service) ReportProgress(partition uint32) {
	now := svc.rt.Clock.Monotonic()
	svc.wakePolls(partition, func(h *pollSet) []*replica.Request {
		return h.take(func(req *replica.Request) bool {
			isWatch := operations.IsWatch(req.Call)
			if isWatch {
				req.PollUntil = now
			}
			return isWatch
		})
	})
}
