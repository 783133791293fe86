package transport

import "time"

// A link that passes small packets but not large ones works again after every reconnect, until the next large write. At most moments,
// it therefore looks fine, and only its history shows the fault.

const (
	// A link flaps if its path has failed flapFaults times within flapWindow. It has recovered after flapQuiet without a fault.
	flapFaults = 3
	flapWindow = time.Minute
	flapQuiet  = 15 * time.Second
)

// faultHistory holds the times at which a stream has left a faulty path, oldest first.
type faultHistory [flapFaults]time.Time

func (h *faultHistory) add(now time.Time) {
	copy(h[:], h[1:])
	h[len(h)-1] = now
}

func (h *faultHistory) isFlapping(now time.Time) bool {
	return now.Sub(h[0]) < flapWindow && now.Sub(h[len(h)-1]) < flapQuiet
}
