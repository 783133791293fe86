//go:build !linux

package hugepages

import "context"

// Keep does nothing on this platform.
func Keep(context.Context, func() bool) {}
