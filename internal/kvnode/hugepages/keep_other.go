//go:build !linux

package hugepages

import "context"

// Keep does nothing here.
func Keep(context.Context, func() bool) {}
