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
	longTime = 5 * time.Minute
)

func TestCopyNeverTakesOverByItself(t *testing.T) {
	for name, move := range map[string]func(*Place){
		"other machines":                  otherMachines,
		"other directory":                 otherDirectory,
		"in place of a renamed directory": func(p *Place) { p.Inode += "+" },
		"cloned machine":                  func(p *Place) { p.Boot, p.Machine, p.Interfaces = "+", "+", []string{"+"} },
		"container on the host's network": func(p *Place) { p.Mounts, p.Inode, p.Address = "+", "9:1", p.Address+"1" },
	} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 3)
			original.stop()
			test := original.copyTo(move).start()
			w.run(longTime)
			test.requireHolds(cluster.BackupCopy, "run 'kvctl takeover'")
			test.requireReplaced(false)
			require.Regexp(t, `level=ERROR msg="this node holds back" .*kvctl takeover`, test.nodes[1].log.String())
			test.start()
			w.run(longTime)
			test.requireHolds(cluster.BackupCopy, "run 'kvctl takeover'")
			original.start().requireActs()
		})
	}
}

func TestCopyOfAPrimaryWithoutBackupsDoesNotServeTheStandby(t *testing.T) {
	w, original := newWorld(t, 3, func(s *site) { s.settings, s.hasStandby = cluster.Settings{}, true })
	original.stop()
	test := original.copyTo(otherMachines).start()
	test.nodes = append([]*testNode{{site: test, id: "new"}}, test.nodes...) // it leads
	test.nodes[0].start()
	w.run(longTime)
	test.requireHolds(cluster.BackupCopy, "kvctl takeover")
	test.declare(cluster.Declaration{TakeOver: true})
	w.run(moment) // there is nobody to ask
	test.requireActs()
}

func TestTakeoverNeedsTheOriginalToBeStopped(t *testing.T) {
	for name, refuses := range map[string]func(string, bool) bool{"ordinary bucket": nil, "immutable bucket": immutable} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 3)
			w.refuses = refuses
			replacement := original.copyTo(otherDirectory).start().takeOver()
			replacement.requireHolds(cluster.BackupCopy, "failed: the original is running")
			original.requireActs()
			original.stop()
			w.run(longTime)
			replacement.requireHolds(cluster.BackupCopy, "")
			replacement.takeOver().requireActs()
			require.False(t, replacement.nodes[1].Status().Declared.TakeOver)
			replacement.start().requireActs()
		})
	}
}

func TestOriginalWithoutAQuorumIsNotGone(t *testing.T) {
	_, original := newWorld(t, 3)
	original.stop()
	original.nodes[2].start()
	original.copyTo(otherMachines).start().takeOver().requireHolds(cluster.BackupCopy, "the original is running")
}

func TestOnlyOneOfTwoCopiesReplacesTheOriginal(t *testing.T) {
	w, original := newWorld(t, 1)
	original.stop()
	first := original.copyTo(otherMachines).start()
	second := first.copyTo(otherMachines).start()
	first.declare(cluster.Declaration{TakeOver: true})
	w.run(2 * pollInterval)
	second.takeOver()
	w.run(checkInterval)
	first.requireActs()
	second.requireHolds(cluster.BackupReplaced, "the original is running")
}

func TestCopyDoesNotActUntilItsClaimIsStored(t *testing.T) {
	w, original := newWorld(t, 3)
	original.stop()
	replacement := original.copyTo(otherMachines).start()
	w.isCutOff = true
	replacement.takeOver().requireHolds(cluster.BackupCopy, "cannot be used")
	w.isCutOff = false

	w.refuses = func(name string, _ bool) bool { return strings.Contains(name, "claim") }
	replacement.takeOver().requireHolds(cluster.BackupCheckingOriginal, "")
	w.run(takeOverTimeout)
	replacement.requireHolds(cluster.BackupCopy, "the claim cannot be stored")
	w.refuses = nil
	w.run(longTime)
	replacement.requireHolds(cluster.BackupCopy, "")
	replacement.takeOver().requireActs()
}

func TestClaimThatCannotBeStoredIsReported(t *testing.T) {
	w, original := newWorld(t, 1)
	w.downgrade(nil)
	w.refuses = func(string, bool) bool { return true }
	w.run(checkInterval)
	problem := original.nodes[0].Problem()
	require.NotNil(t, problem)
	require.Equal(t, cluster.BackupCredentialsRefused, problem.Reason)
	require.Contains(t, problem.Message, "cannot record which cluster owns")
	w.refuses = nil
	w.run(checkInterval)
	require.Nil(t, original.nodes[0].Problem())
}

func TestNoObjectIsWrittenTwice(t *testing.T) {
	w, original := newWorld(t, 3)
	w.run(longTime)
	original.start().replace().start()
	w.run(longTime)
	for name, count := range w.writes {
		require.Equal(t, 1, count, name)
	}
	require.Equal(t, []string{"owner/claim-1.json", "owner/claim-2.json"}, w.objects())
}

func TestDrillNeverTakesOver(t *testing.T) {
	w, original := newWorld(t, 1)
	original.stop()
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
		"restart":                      func(*Place) {},
		"reboot":                       func(p *Place) { p.Boot, p.Inode, p.Interfaces = "+", "9:1", append(p.Interfaces, "vpn") },
		"other port":                   func(p *Place) { p.Address += "1" },
		"renamed directory":            func(p *Place) { p.Dir += "+" },
		"renamed machine":              func(p *Place) { p.Host, p.Boot, p.Machine = "+", "+", "" },
		"new container":                func(p *Place) { p.Host, p.Interfaces, p.Mounts, p.Machine = "+", []string{"+"}, "+", "" },
		"new container after a reboot": func(p *Place) { p.Host, p.Interfaces, p.Mounts, p.Boot = "+", []string{"+"}, "+", "+" },
	} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 1)
			original.moveTo(change).start().requireActs()
			w.run(moment)
			original.start().requireActs()
			require.Empty(t, original.nodes[0].log.String())
		})
	}
}

func TestMachineIsRecognizedIfItsInterfacesWereHidden(t *testing.T) {
	before := Place{Host: "db", Boot: "first"}
	require.True(t, Place{Host: "db", Boot: "second", Interfaces: []string{"02:00:00:00:00:01"}}.isOnMachineOf(before))
	require.False(t, Place{Host: "other", Boot: "second"}.isOnMachineOf(before))
}

func TestPodIsRecognizedByItsRecordOrItsVolume(t *testing.T) {
	w, original := newWorld(t, 1)
	original.declare(cluster.Declaration{Site: "first", Volume: "a"})
	for _, d := range []cluster.Declaration{{Site: "rebuilt", Volume: "a"}, {Site: "rebuilt", Volume: "rolled back"}} {
		w.run(moment)
		original.moveTo(otherMachines).start()
		w.run(longTime)
		original.requireHolds(cluster.BackupCheckingOriginal, "waits for the operator")
		original.declare(d)
		original.requireActs()
	}
}

func TestPodThatWaitsForItsOperatorKeepsItsClaim(t *testing.T) {
	w, original := newWorld(t, 1)
	here, settings := cluster.Declaration{Site: "first"}, original.settings
	original.declare(here)
	original.settings = cluster.Settings{}
	w.run(moment)
	original.start()
	w.run(longTime)
	original.declare(here)
	original.settings = settings
	w.run(moment)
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
	drill.requireHolds(cluster.BackupCopy, "")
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

func TestCopyLeavesAnEmptiedLocationToTheOriginal(t *testing.T) {
	w, original := newWorld(t, 3)
	original.stop()
	w.downgrade(nil)
	clone := original.copyTo(otherDirectory).start()
	w.run(longTime)
	clone.requireHolds(cluster.BackupCopy, "run 'kvctl takeover'")
	require.Empty(t, w.objects())
	original.start()
	w.run(longTime)
	original.requireActs()
}

func TestTakeoverSeesAnOriginalOfAnEarlierRelease(t *testing.T) {
	archive := func(w *world) {
		w.put(fmt.Sprintf("%s/log/2026-01-01T00/%s.000-n1.log", clusterID, time.Time{}.Add(w.now).Format("04-05")), "")
	}
	renew := func(w *world) {
		w.put(clusterID+"/owner.json", fmt.Sprintf(`{"claim":"first","renewed":%d}`, w.WallMillis()))
	}
	for name, test := range map[string]struct {
		objects map[string]string
		sign    func(*world)
	}{
		"0.4.0":                        {map[string]string{"backups/b/manifest.json": ""}, archive},
		"0.5.0":                        {map[string]string{"owner.json": `{"claim":"first"}`}, renew},
		"0.5.0 in an immutable bucket": {map[string]string{"owner.json": `{"claim":"first"}`}, archive},
	} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 1)
			original.stop()
			w.downgrade(test.objects)
			drill := original.copyTo(otherMachines).start()
			w.run(longTime)
			drill.requireHolds(cluster.BackupCopy, "")
			drill.declare(cluster.Declaration{TakeOver: true})
			w.runWith(test.sign)
			drill.requireHolds(cluster.BackupCopy, "the original is running")
			original.start().requireActs() // upgraded in place
		})
	}
}

func TestOwnerObjectOfAnEarlierReleaseIsRetired(t *testing.T) {
	w, original := newWorld(t, 1)
	legacy := map[string]string{"owner.json": `{"claim":"first","node":"n1:7000","renewed":1}`}
	w.downgrade(legacy)
	original.start()
	w.run(moment)
	require.Equal(t, []string{"owner/claim-1.json"}, w.objects())

	w.downgrade(legacy)
	original.replace()
	content, err := os.ReadFile(filepath.Join(strings.TrimPrefix(w.location.URL, "file://"), clusterID, "owner.json"))
	require.NoError(t, err)
	require.Contains(t, string(content), `"replaces":["first"]`, "an original that still runs that release reads only this")
}

func TestCopyOfAStandbyTakesOverOnlyFromAStoppedOriginal(t *testing.T) {
	for name, follow := range map[string]func(*world) cluster.Follow{
		"bucket": func(w *world) cluster.Follow { return cluster.Follow{Location: w.location} },
		"direct": func(*world) cluster.Follow { return cluster.Follow{Address: "http://primary"} },
	} {
		t.Run(name, func(t *testing.T) {
			w, original := newWorld(t, 1, func(s *site) { s.isStandby, s.settings = true, cluster.Settings{Follow: follow(s.w)} })
			replacement := original.copyTo(otherMachines).start().takeOver()
			replacement.requireHolds(cluster.BackupCopy, "the original is running")
			original.stop()
			w.run(longTime)
			replacement.requireHolds(cluster.BackupCopy, "")
			require.Nil(t, replacement.takeOver().nodes[0].Hold())
		})
	}
}

func TestReplacementOfAPrimaryIgnoresTheClusterThatItOnceFollowed(t *testing.T) {
	_, original := newWorld(t, 1, func(s *site) { s.settings.Follow.Location.URL = "file://" + filepath.Join(t.TempDir(), "gone") })
	original.replace()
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
	require.NoError(t, os.Mkdir(before, 0o700))
	require.False(t, Locate(before).isSame(place))
}

// TestStoredFormatsAreRead has a sample of origin.json and of the owner record.
func TestStoredFormatsAreRead(t *testing.T) {
	w, original := newWorld(t, 1)
	w.downgrade(map[string]string{"owner.json": `{"claim":"old","node":"n1:7000","renewed":1}`})
	original.start().requireHolds(cluster.BackupCopy, "another copy")
	n := original.nodes[0]
	n.file = []byte(`{"place":{"host":"n1","interfaces":["n1"],"boot":"n1","mounts":"host","dir":"/data","inode":"1","address":"n1:7000"},
		"site":"uid","claim":{"number":2,"id":"new","replaces":["old"]},"copy":"why","wasPrimary":true}`)
	n.start()
	place := Place{Host: "n1", Interfaces: []string{"n1"}, Boot: "n1", Mounts: "host", Dir: "/data", Inode: "1", Address: "n1:7000"}
	require.Equal(t, stored{place, "uid", "", claim{2, "new", []string{"old"}}, "why", true, "", ""}, n.view().stored)
}
