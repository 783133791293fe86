package standby

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A standby can follow only a primary whose log format is not newer than its own. So a primary does not raise its format beyond its
// standby's, and a switchover that would leave the former primary behind says so, or with maxLoss is refused.

// formatLimit returns Notice.FormatLimit.
func (s *session) formatLimit(v *shared) int {
	if v.record.Standby == "" && v.record.Phase != phasePromoting {
		return 0
	}
	return max(v.report.Format, s.host.Map().Format())
}

// describeOlderFormat returns why the primary that logged a point could not follow this cluster, or "".
func (s *session) describeOlderFormat(p *Point) string {
	theirs, own := p.Format, s.host.Map().Format()
	if theirs >= own {
		return ""
	}
	return fmt.Sprintf("uses log format %d, and cannot follow format %d: upgrade it, and finalize the upgrade if its format is held",
		theirs, own)
}

func problemOfFormat(primarys, own int) *problem {
	return problemf(cluster.StandbyPrimaryTooNew, "the primary writes log format %d, and this cluster uses %d: upgrade the standby, and "+
		"finalize the upgrade if its format is held", primarys, own)
}
