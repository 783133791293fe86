package origin

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// legacyInterval is how often release 0.5.0 renews owner.json.
const legacyInterval = 30 * time.Second

func answerAsPrimary(w *world) {
	b, err := w.open(w.location)
	require.NoError(w.t, err)
	o, err := backup.LoadOwnership(w.t.Context(), b, primaryID, backup.Ownership{})
	require.NoError(w.t, err)
	require.NoError(w.t, answer(w.t.Context(), b, primaryID, o))
}

func renewAsPrimary(w *world) {
	w.put(primaryID+"/owner.json", fmt.Sprintf(`{"claim":"first","renewed":%d}`, w.WallMillis()))
}

// runWith lets longTime pass while the primary gives a sign of life.
func (w *world) runWith(sign func(*world)) {
	for range longTime / legacyInterval {
		sign(w)
		w.run(legacyInterval)
	}
}

func TestPromotedCopyOfAStandbyDoesNotReplaceARunningPrimary(t *testing.T) {
	throughBucket := func(s *site) { s.settings = cluster.Settings{Follow: cluster.Follow{Location: s.w.location}} }
	for name, test := range map[string]struct {
		configure func(*site)
		sign      func(*world)
	}{
		"bucket":             {throughBucket, answerAsPrimary},
		"after a switchover": {func(*site) {}, answerAsPrimary},
		"release 0.5.0":      {throughBucket, renewAsPrimary},
		"release 0.4.0": {throughBucket, func(w *world) {
			w.put(fmt.Sprintf("%s/log/2026-01-01T00/%s.000-n1.log", primaryID, time.Time{}.Add(w.now).Format("04-05")), "")
		}},
		"direct": {func(s *site) { s.settings.Follow.Address = "http://primary" }, func(*world) {}},
	} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 3, test.configure, func(s *site) { s.isStandby = true })
			original.stop()
			drill := original.copyTo(otherMachines)
			drill.isStandby = false
			drill.start()
			w.run(moment)
			drill.start().declare(cluster.Declaration{TakeOver: true})
			w.runWith(test.sign)
			drill.requireHolds(cluster.BackupCopy, "the primary "+primaryID)
			require.False(t, drill.nodes[1].Status().Declared.TakeOver)

			w.isPrimaryDown = true
			drill.takeOver().requireActs()
		})
	}
}

func TestOtherClusterOfThePairDoesNotDelayACopyThatKeepsItsRole(t *testing.T) {
	for name, isStandby := range map[string]bool{"standby": true, "promoted before it was copied": false} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 1, func(s *site) { s.isStandby = true })
			original.isStandby = isStandby
			w.run(moment)
			original.stop()
			replacement := original.copyTo(otherMachines).start()
			replacement.declare(cluster.Declaration{TakeOver: true})
			w.runWith(renewAsPrimary)
			replacement.requireActs()
		})
	}
}
