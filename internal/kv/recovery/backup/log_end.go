package backup

import (
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// LogEnd says how far the archived log extends a backup. Its JSON tags are part of the stored format.
type LogEnd struct {
	Time cluster.Millis `json:"time"`
	// Damage is set if the archive has or had later entries, which cannot be replayed.
	Damage string `json:"damage"`
}

// endOf returns the end of the log after a backup. corrupt lists the objects that are wholly or partly unreadable. Such an object
// does not matter if the log reaches beyond it, because other objects then have its entries.
func (c Coverage) endOf(m *Manifest, corrupt []string) LogEnd {
	through, gap := c.RestorableTo(m)
	for _, name := range slices.Sorted(slices.Values(corrupt)) {
		if archivedUntil(name) > through {
			return LogEnd{through, gapBecause(name, "corrupt")}
		}
	}
	if gap {
		return LogEnd{through, unexplainedGap}
	}
	return LogEnd{Time: through}
}

const unexplainedGap = "the archived log has a gap"

func gapBecause(object, state string) string {
	return unexplainedGap + ", because " + object + " is " + state
}

// archivedUntil returns a time by which all entries of an object were archived.
func archivedUntil(name string) cluster.Millis {
	if isMerged(name) { // it is named after its oldest part
		return cluster.MillisOf(TimeOf(timeInName(name)).Truncate(time.Hour).Add(time.Hour))
	}
	return timeInName(name)
}

// timeInName returns the time in the name of a log object, or 0 if the name is malformed.
func timeInName(name string) cluster.Millis {
	_, name, _ = strings.Cut(name, "/log/")
	t, err := time.Parse(TimestampLayout, name[:min(len(name), len(TimestampLayout))])
	if err != nil {
		return 0
	}
	return cluster.MillisOf(t)
}

// MaxLogLag is how far the archived log may lag before the status reports a problem.
const MaxLogLag = 3 * time.Minute
