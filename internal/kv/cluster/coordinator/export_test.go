package coordinator

import "context"

// Heartbeat runs one iteration of Run.
func (c *Coordinator) Heartbeat(ctx context.Context) { c.heartbeat(ctx) }
