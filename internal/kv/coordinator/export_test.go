package coordinator

import "context"

// Heartbeat is one round of Run.
func (c *Coordinator) Heartbeat(ctx context.Context) { c.heartbeat(ctx) }
