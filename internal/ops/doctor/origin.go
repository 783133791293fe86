package doctor

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// checkOrigin reports a cluster that holds back because it may run on a copy of the volumes.
func (ch *checker) checkOrigin() {
	switch hold := ch.o.Hold(); {
	case hold == nil, hold.Reason == cluster.BackupReplaced: // health.Check reports that
	case hold.Reason == cluster.BackupDrill:
		ch.note("", "%s", hold.Message)
	default:
		ch.problem(string(hold.Reason), "%s: %s", hold.Reason, strings.ReplaceAll(hold.Message, "kvctl ", ch.commands.Program))
	}
}
