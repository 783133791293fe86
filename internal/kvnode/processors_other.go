//go:build !linux

package kvnode

import (
	"context"
	"log/slog"
)

// fitProcessors leaves it to Go where the node does not know what the machine does.
func fitProcessors(context.Context, *slog.Logger, func() bool) {}
