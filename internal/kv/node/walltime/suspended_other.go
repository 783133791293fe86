//go:build !linux && !darwin

package walltime

import "time"

// Suspended returns 0, because this system does not report suspensions. They count as steps of the clock.
func Suspended() time.Duration { return 0 }
