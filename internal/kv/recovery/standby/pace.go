package standby

import "time"

const (
	// hurriedSeconds is the archiving interval of a primary that hurries.
	hurriedSeconds = 2
	// It hurries for hurryFor whenever the configured interval would leave less than leaseMargin of its lease. That is below
	// shortLease, so that an idle primary first reads its mailbox.
	leaseMargin, hurryFor = shortLease - 2*time.Second, time.Minute
)

// pace decides how often a primary with maxLoss archives its log for a standby that follows through the bucket. Each renewal of the
// lease takes the archiving interval and several requests. If the bucket is slow, or there is no lease yet, as after a switchover or an
// election, a shorter interval makes up for that.
type pace struct {
	hurryUntil time.Time
	seconds    int       // the interval in the latest point
	startedAt  time.Time // when it last started a round of archiving
}

func (p *pace) isHurried() bool { return time.Now().Before(p.hurryUntil) }

// next returns the interval to announce in a point, and whether that point should be archived at once.
func (p *pace) next(configured int, leaseUntil time.Time) (seconds int, isDue bool) {
	if configured <= hurriedSeconds {
		return configured, false
	}
	needed := leaseMargin
	if p.isHurried() {
		needed += time.Duration(configured-hurriedSeconds) * time.Second
	}
	if time.Until(leaseUntil) < needed {
		p.hurryUntil = time.Now().Add(hurryFor)
	}
	if seconds = configured; p.isHurried() {
		seconds = hurriedSeconds
	}
	if isDue = seconds != p.seconds || p.isHurried() && time.Since(p.startedAt) >= hurriedSeconds*time.Second; isDue {
		p.seconds, p.startedAt = seconds, time.Now()
	}
	return seconds, isDue
}
