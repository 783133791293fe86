//go:build !linux

package kvnode

import (
	"context"
	"log/slog"
	"time"
)

// fitProcessors does nothing on platforms where the machine's CPU usage is not available.
func fitProcessors(context.Context, *slog.Logger, func() bool) {}

// cpuTime is not available either.
var cpuTime func() time.Duration
