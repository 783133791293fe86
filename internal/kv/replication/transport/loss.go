package transport

// A lost segment stalls a stream for 200 ms or so, which is too short to count as silence. But a transaction takes several rounds, and the
// stalls add up.
const (
	// A path is lossy if it has lost minLost segments, and one in lossyShare.
	minLost, lossyShare = 5, 10
	// lossWindow is how many segments it takes to clear a path.
	lossWindow = minLost * lossyShare
)

// segmentCounts are a connection's TCP segments with data. The counts wrap around.
type segmentCounts struct{ sent, lost uint32 }

// lossMeter judges a connection by its recent segments.
type lossMeter struct {
	start   segmentCounts // of the current window
	isLossy bool
}

// observe reports whether the connection is lossy, given its counts so far.
func (m *lossMeter) observe(now segmentCounts) bool {
	// lost falls when a segment turns out to have arrived after all.
	sent, lost := int64(now.sent-m.start.sent), int64(int32(now.lost-m.start.lost))
	isLossy := lost >= minLost && lost*lossyShare >= sent
	if isLossy || sent >= lossWindow {
		m.start, m.isLossy = now, isLossy
	}
	return m.isLossy
}
