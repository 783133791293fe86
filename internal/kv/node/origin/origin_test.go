package origin

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	moment   = time.Second
	longTime = 3 * silenceTimeout
)

func TestCopyThatHasSeenItsOriginalNeverTakesOverByItself(t *testing.T) {
	w, original := newWorld(t, 3)
	drill := original.copyTo(otherMachines).start()
	drill.requireHolds(cluster.BackupCheckingOriginal, "last used elsewhere")
	w.run(renewInterval + pollInterval)
	drill.requireHolds(cluster.BackupCopy, "node n1:7000 of the original has written")
	original.stop()
	drill.start()
	w.run(longTime)
	drill.requireHolds(cluster.BackupCopy, "kvctl takeover")
	original.start().requireActs()
}

func TestCopyWaitsForAnOriginalThatIsBrieflyDown(t *testing.T) {
	w, original := newWorld(t, 3)
	original.stop()
	drill := original.copyTo(otherMachines).start()
	w.run(silenceTimeout - 2*pollInterval)
	drill.requireHolds(cluster.BackupCheckingOriginal, "takes over by itself")
	original.start()
	w.run(longTime)
	drill.requireHolds(cluster.BackupCopy, "")
	original.requireActs()
}

func TestOriginalWithoutAQuorumIsNotGone(t *testing.T) {
	w, original := newWorld(t, 3)
	original.stop()
	original.nodes[2].start()
	drill := original.copyTo(otherMachines).start()
	w.run(longTime)
	drill.requireHolds(cluster.BackupCopy, "n3:7000")
}

func TestCopyReplacesAnOriginalThatIsGone(t *testing.T) {
	w, original := newWorld(t, 3)
	original.stop()
	replacement := original.copyTo(otherMachines).start()
	w.run(silenceTimeout + 2*pollInterval)
	replacement.requireActs()
	replacement.start().requireActs()

	original.start().requireHolds(cluster.BackupReplaced, "has taken over")
	w.run(renewInterval + 2*pollInterval)
	replacement.stop()
	w.run(longTime)
	original.requireHolds(cluster.BackupReplaced, "has taken over")
	replacement.start().requireActs()
}

func TestOnlyOneOfTwoCopiesReplacesTheOriginal(t *testing.T) {
	w, original := newWorld(t, 1)
	original.stop()
	first := original.copyTo(otherMachines).start()
	second := first.copyTo(otherMachines)
	w.run(pollInterval)
	second.start()
	w.run(longTime)
	first.requireActs()
	second.requireHolds(cluster.BackupCopy, "")
}

func TestCopyThatCannotSeeTheLocationDoesNotTakeOver(t *testing.T) {
	w, original := newWorld(t, 1)
	original.stop()
	w.isCutOff = true
	replacement := original.copyTo(otherMachines).start()
	w.run(longTime)
	replacement.requireHolds(cluster.BackupCopy, "cannot be read")
	w.isCutOff = false
	w.run(silenceTimeout - pollInterval)
	replacement.requireHolds(cluster.BackupCheckingOriginal, "")
	w.run(4 * pollInterval)
	replacement.requireActs()
}

func TestCopyWaitsWhileItsOriginalExists(t *testing.T) {
	w, original := newWorld(t, 1)
	original.stop()
	next, far := original.copyTo(otherDirectory).start(), original.copyTo(otherMachines).start()
	far.declare(cluster.Declaration{Original: "namespace shop"})
	w.run(longTime)
	next.requireHolds(cluster.BackupCopy, "still exists in /data:")
	far.requireHolds(cluster.BackupCopy, "still exists in namespace shop")
	original.deleteVolumes()
	w.run(2 * pollInterval)
	next.requireActs()
}

func TestTakeoverNeedsTheOriginalToBeStopped(t *testing.T) {
	w, original := newWorld(t, 3)
	replacement := original.copyTo(otherDirectory).start()
	replacement.declare(cluster.Declaration{TakeOver: true})
	w.run(longTime)
	original.stop()
	w.run(longTime)
	replacement.requireHolds(cluster.BackupCopy, "")
	replacement.declare(cluster.Declaration{TakeOver: true})
	w.run(moment)
	replacement.requireActs()
	require.False(t, replacement.nodes[1].Status().Declared.TakeOver)
}

func TestDrillNeverTakesOver(t *testing.T) {
	w, original := newWorld(t, 1)
	original.deleteVolumes()
	drill := original.copyTo(func(*Place) {})
	drill.nodes[0].isDrill = true
	drill.start()
	w.run(longTime)
	drill.requireHolds(cluster.BackupDrill, "")
	_, err := drill.nodes[0].Declare(t.Context(), cluster.Declaration{ClusterID: clusterID, TakeOver: true})
	require.ErrorIs(t, err, cluster.ErrInvalid)
	drill.nodes[0].isDrill = false
	drill.start()
	w.run(longTime)
	drill.requireHolds(cluster.BackupCopy, "used for a drill")
}

func TestOriginalIsRecognizedAtOnce(t *testing.T) {
	for name, change := range map[string]func(*Place){
		"restart":                     func(*Place) {},
		"reboot":                      func(p *Place) { p.Boot, p.Inode, p.Interfaces = "+", "+", append(p.Interfaces, "vpn") },
		"other port":                  func(p *Place) { p.Address += "1" },
		"renamed directory":           func(p *Place) { p.Dir += "+" },
		"moved to another disk":       otherDirectory,
		"rolled back in place":        func(p *Place) { p.Inode += "+" },
		"rolled back, and other port": func(p *Place) { p.Inode, p.Address = "+", p.Address+"1" },
		"new container":               func(p *Place) { p.Host, p.Interfaces, p.Mounts = "+", []string{"+"}, "+" },
	} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 1)
			original.deleteVolumes()
			original.moveTo(change).start().requireActs()
			w.run(moment)
			original.start().requireActs()
		})
	}
}

func TestLookalikeIsNotMistakenForTheOriginal(t *testing.T) {
	for name, change := range map[string]func(*Place){
		"cloned machine":                  func(p *Place) { p.Boot, p.Interfaces = "+", []string{"+"} },
		"container on the host's network": func(p *Place) { p.Mounts, p.Inode, p.Address = "+", "+", p.Address+"1" },
	} {
		t.Run(name, func(t *testing.T) {
			_, original := newWorld(t, 1)
			original.copyTo(change).start().requireHolds(cluster.BackupCheckingOriginal, "")
		})
	}
}

func TestCopyFromBeforeAMoveIsNoMove(t *testing.T) {
	w, original := newWorld(t, 1)
	drill := original.copyTo(func(p *Place) { p.Dir, p.Inode = "/drill", "2" })
	original.deleteVolumes()
	original.moveTo(otherDirectory).start()
	w.run(moment)
	drill.start().requireHolds(cluster.BackupCheckingOriginal, "another copy")
	w.run(longTime)
	drill.requireHolds(cluster.BackupCopy, "")
	original.requireActs()
}

func TestOperatorOrPeerVouchesForAPod(t *testing.T) {
	w, original := newWorld(t, 3)
	original.declare(cluster.Declaration{Site: "first"})
	w.run(moment)
	original.nodes[0].start()
	require.NotNil(t, original.nodes[0].Hold())
	w.run(moment)
	original.requireActs()

	original.start().declare(cluster.Declaration{Site: "first"})
	original.requireActs()

	drill := original.copyTo(func(*Place) {}).start() // in another Kubernetes cluster
	drill.declare(cluster.Declaration{Site: "second"})
	drill.requireHolds(cluster.BackupCheckingOriginal, "")
	drill.nodes = append(drill.nodes, &testNode{site: drill, id: "new"})
	drill.nodes[3].start()
	drill.nodes[0], drill.nodes[3] = drill.nodes[3], drill.nodes[0] // it leads
	w.run(longTime)
	drill.requireHolds(cluster.BackupCopy, "")
}

func TestCopyWithALocationOfItsOwnUsesThat(t *testing.T) {
	w, original := newWorld(t, 1)
	clone := original.copyTo(otherDirectory).start()
	w.run(longTime)
	clone.settings.Backups.Location.URL = "file://" + t.TempDir()
	w.run(moment)
	clone.requireActs()
	clone.settings = original.settings
	w.run(longTime)
	clone.requireHolds(cluster.BackupCopy, "")
	original.requireActs()
}

// Releases up to 0.4.0 leave neither origin.json nor an owner record.
func TestCopyOfAnEarlierReleaseWatchesTheArchivedLog(t *testing.T) {
	w, original := newWorld(t, 1)
	original.stop()
	original.nodes[0].file = nil
	b, err := w.open(w.location)
	require.NoError(t, err)
	require.NoError(t, b.Delete(t.Context(), clusterID+"/owner.json"))
	drill := original.copyTo(otherMachines).start()
	for minute := range 4 {
		require.NoError(t, b.Put(t.Context(), fmt.Sprintf("%s/log/2026-01-01T00/0%d-00.000-n1.log", clusterID, minute), strings.NewReader("")))
		w.run(time.Minute)
	}
	drill.requireHolds(cluster.BackupCopy, "still archiving")
	drill.start().requireHolds(cluster.BackupCheckingOriginal, "") // although the map has its address by now
	original.start().requireActs()                                 // upgraded in place
}

func TestCopyOfAStandbyHoldsBackAfterItsPromotion(t *testing.T) {
	for name, follow := range map[string]func(*world) cluster.Follow{
		"bucket": func(w *world) cluster.Follow { return cluster.Follow{Location: w.location} },
		"direct": func(*world) cluster.Follow { return cluster.Follow{Address: "http://primary"} },
	} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 1, func(s *site) { s.isStandby, s.settings = true, cluster.Settings{Follow: follow(s.w)} })
			drill := original.copyTo(otherMachines).start()
			drill.isStandby = false
			w.run(longTime)
			drill.requireHolds(cluster.BackupCopy, "the original has")

			original.stop()
			replacement := original.copyTo(otherMachines).start()
			w.run(silenceTimeout + 2*pollInterval)
			require.Nil(t, replacement.nodes[0].Hold())
		})
	}
}

func TestReplacementOfAPrimaryIgnoresTheClusterThatItOnceFollowed(t *testing.T) {
	w, original := newWorld(t, 1, func(s *site) { s.settings.Follow.Location.URL = "file://" + filepath.Join(t.TempDir(), "gone") })
	original.stop()
	replacement := original.copyTo(otherMachines).start()
	w.run(silenceTimeout + 2*pollInterval)
	replacement.requireActs()
}

func TestLocateTellsARenamedDirectoryFromACopy(t *testing.T) {
	t.Parallel()
	dir := func(name string) string { return filepath.Join(t.TempDir(), name) }
	before, after, other := dir("before"), dir("after"), t.TempDir()
	require.NoError(t, os.Mkdir(before, 0o700))
	place := Locate(before)
	require.NoError(t, os.Rename(before, after))
	require.True(t, Locate(after).isSame(place))
	require.False(t, Locate(other).isSame(place))
	require.True(t, Locate(other).isNextTo(place))
}

// TestStoredFormatsAreRead has a sample of origin.json and of the owner record.
func TestStoredFormatsAreRead(t *testing.T) {
	w, original := newWorld(t, 1)
	b, err := w.open(w.location)
	require.NoError(t, err)
	require.NoError(t, b.Put(t.Context(), clusterID+"/owner.json", strings.NewReader(`{"claim":"old","node":"n1:7000","renewed":1}`)))
	original.start().requireHolds(cluster.BackupCheckingOriginal, "another copy")
	n := original.nodes[0]
	n.file = []byte(`{"place":{"host":"n1","interfaces":["n1"],"boot":"n1","mounts":"host","dir":"/data","inode":"1","address":"n1:7000"},
		"site":"uid","claim":{"number":2,"id":"new","replaces":["old"]},"copy":"why","wasPrimary":true}`)
	n.start()
	require.Equal(t, stored{n.place, "uid", claim{2, "new", []string{"old"}}, "why", true, "", ""}, n.view().stored)
}
