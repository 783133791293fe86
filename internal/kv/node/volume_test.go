package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// startWithSmallVolume starts three nodes, of which the last has a volume of 24 MiB.
func startWithSmallVolume(t *testing.T, partitions int, backups cluster.Backups) (nodes []*testNode, m *cluster.Map) {
	for i := range 3 {
		s := newTestNode(t, fmt.Sprintf("/n%d", i+1))
		s.fs, s.openBackups = crashfs.New(), openDirectory
		if i == 2 {
			s.fs.(*crashfs.FS).SetSize(24 * mib)
		} else {
			s.log.SegmentBytes = 4 * mib
		}
		s.start()
		nodes = append(nodes, s)
	}
	m = testMap(nodes, partitions, 3)
	m.BatchFormat, m.Settings.Backups = formats.Latest, backups
	publish(t, m, nodes...)
	waitReady(t, nodes...)
	waitForSmallVolume(t, capacity.Refuse, nodes...)
	return nodes, m
}

// waitForSmallVolume waits until the nodes know of the small volume, or have forgotten it.
func waitForSmallVolume(t *testing.T, want capacity.Outcome, nodes ...*testNode) {
	for _, s := range nodes {
		require.Eventually(t, func() bool {
			return s.node.admission.ledger.Check(s.node.clock.Monotonic(), capacity.Demand{Growth: 20 * mib}, capacity.Urgency{}).Outcome == want
		}, testTimeout, 10*time.Millisecond)
	}
}

func TestWriteThatNoVolumeCanHoldIsRefused(t *testing.T) {
	t.Parallel()
	nodes, _ := startWithSmallVolume(t, 1, cluster.Backups{})
	huge := strings.Repeat("v", 25*mib)
	for _, args := range [][]string{{"SET", "k", huge}, {"HDEL", "k", huge}, {"ringkv.run", "eval/5", "", "", "", "return 1", "0", huge}} {
		require.Contains(t, nodes[0].do(args...), "-DISKFULL the volume of node "+nodes[2].name+" has no space for a write of 25.0 MiB")
	}
	nodes[1].stopAndWaitForPeers(nodes[0]) // now every write needs the small node
	waitReady(t, nodes[0], nodes[2])
	for range 6 {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", "k", huge[:3*mib]), "a write of several segments that fits is accepted")
	}
}

func startAloneWithVolume(t *testing.T, partitions int, size int64) (*testNode, *crashfs.FS) {
	s, fs := newTestNode(t, "/n1"), crashfs.New()
	fs.SetSize(size)
	s.fs = fs
	s.start()
	m := testMap([]*testNode{s}, partitions, 1)
	publish(t, m, s)
	waitReady(t, s)
	return s, fs
}

func TestDeletesOnAFullVolumeWithManyPartitions(t *testing.T) {
	t.Parallel()
	s, _ := startAloneWithVolume(t, 16, 32*mib)
	value, reply := strings.Repeat("v", 128<<10), "+OK\r\n"
	for i := 0; reply == "+OK\r\n"; i++ {
		reply = s.do("SET", strconv.Itoa(i), value)
		require.False(t, s.node.log.Full(), "the log must leave space for the snapshots of all partitions")
	}
	require.Contains(t, reply, "is almost full: delete at least")

	del := []string{"DEL"}
	for i := range 1000 { // each partition's part fits, but not their sum
		del = append(del, strconv.Itoa(i)+value[:10<<10])
	}
	require.Regexp(t, "^-DISKFULL .* smaller batches", s.exec(nil, strings.Join(del, " ")))
	for range 2 { // the first one must release its reservation
		require.Equal(t, "*1\r\n:0\r\n", s.exec(nil, strings.Join(del[:11], " ")))
	}
	// Outside a transaction, each part waits for snapshots until its deadline. All, none or some of them get their turn.
	require.Regexp(t, "^:0|^-(UNKNOWNRESULT some of the keys were written, others were not: )?DISKFULL .* smaller batches", s.do(del...))
	require.Equal(t, ":1\r\n", s.do("DEL", "1"))
	require.Equal(t, "+OK\r\n", s.do("FLUSHALL"))
	require.Eventually(t, func() bool { return s.do("SET", "k", value) == "+OK\r\n" }, testTimeout, 10*time.Millisecond)
}

func TestLastSegmentIsReservedForSmallDeletes(t *testing.T) {
	t.Parallel()
	s, fs := startAloneWithVolume(t, 1, 24*mib)
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "v"))
	fs.SetSize(3*mib + mib/2) // as if other files had filled it
	require.Eventually(t, s.node.log.Full, testTimeout, time.Millisecond)
	require.Regexp(t, "^-DISKFULL .* smaller batches", s.do("HDEL", "h", strings.Repeat("f", 2*capacity.SmallWrite)))
	require.Equal(t, ":1\r\n", s.do("DEL", "k"))
}

// The fastest standby reaches the log limit after every measurement, and stages each entry.
func TestLogLimitLeavesSpaceForTheSnapshot(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int64{"many entries per segment": 16 << 10, "two": mib / 3, "one": mib / 2} {
		t.Run(name, func(t *testing.T) {
			fs, ledger := crashfs.New(), capacity.New("n1", 0)
			fs.SetSize(96 * mib)
			log, _, err := wal.Open(wal.Options{
				FS: fs, Dir: "/log", SnapshotDir: "/snapshots", NodeID: "n1", SegmentBytes: mib, ReserveBytes: mib + minSegmentBytes,
			})
			require.NoError(t, err)
			defer log.Close()
			log.Append(&wal.Write{Replica: 1, Create: []byte("{}")})
			var v volume
			v.open(0, log, ledger, spool.In(fs, "/snapshots"), mib)

			staged, data, written := v.spools.NewGreedy(0), int64(0), make(chan struct{})
			for v.check(0, false); !v.logLimitReached(); v.check(0, false) {
				for !v.logLimitReached() {
					data += size
					entry := wal.Entry{Term: 1, Index: uint64(data / size), Data: make([]byte, size)}
					log.Append(&wal.Write{Replica: 1, Entries: []wal.Entry{entry}, Done: func() { written <- struct{}{} }})
					<-written
					_, err := staged.Put(entry.Data)
					require.NoError(t, err)
					ledger.Update(capacity.Replica{Member: true, Data: data}, capacity.Garbage{})

					s, err := log.Space()
					require.NoError(t, err)
					require.Greater(t, s.Total-s.Needed-s.Segment-v.spools.Bytes(), data, "the snapshot must fit beside the next segment")
				}
			}
			require.Greater(t, data, int64(20*mib), "the limit must let the log use the volume")
		})
	}
}

func TestFollowerRejectsAnEntryThatItsVolumeCannotHold(t *testing.T) {
	t.Parallel()
	nodes, _ := startWithSmallVolume(t, 1, cluster.Backups{})
	s, small := nodes[0], nodes[2]
	small.stopAndWaitForPeers(nodes[:2]...)
	for _, s := range nodes[:2] { // let the small node's report expire
		s.node.admission.ledger.Tick(s.node.clock.Monotonic() + time.Minute.Nanoseconds())
	}
	waitForSmallVolume(t, capacity.Admit, nodes[:2]...)
	require.Equal(t, ":0\r\n", s.do("HDEL", "k", strings.Repeat("v", 25*mib)))
	small.start()
	require.Eventually(t, small.node.volume.spaceWanted.Load, testTimeout, time.Millisecond)
	require.False(t, small.node.log.Full())

	small.fs.(*crashfs.FS).SetSize(96 * mib)
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "v"))
	require.Eventually(t, func() bool { return hash(small, 0) == hash(leaderOf(t, 0, nodes...), 0) }, testTimeout, 10*time.Millisecond)
}

func TestSmallVolumeWithManyPartitionsAndLogArchiving(t *testing.T) {
	t.Parallel()
	const keys = 8 * 32
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	nodes, m := startWithSmallVolume(t, 16, cluster.Backups{Location: location, LogSeconds: 1})
	overwrite := func(letter byte) {
		value := strings.Repeat(string(letter), 32<<10)
		for from := 0; from < keys; from += 16 {
			// A small volume may have to drop entries before they are archived; see TestGapInTheArchivedLogIsLogged in backup/manager.
			for p := range uint32(16) {
				if nodes[2].node.leads(p) {
					makeLeader(t, nodes, nodes[p%2], p)
				}
			}
			require.Eventually(t, func() bool {
				refusal := nodes[0].pipeline(16, func(i int) []string { return []string{"SET", strconv.Itoa(from + i), value} })
				require.True(t, refusal == "" || strings.Contains(refusal, "until a snapshot is written: try again"), refusal)
				return refusal == ""
			}, testTimeout, time.Millisecond)
		}
	}
	overwrite('a')
	backUp(t, m, nodes[0].node)
	b, err := openDirectory(location)
	require.NoError(t, err)
	for letter := byte('b'); letter <= 'd'; letter++ { // more than the volume holds
		overwrite(letter)
	}
	wanted := cluster.MillisOf(time.Now())
	require.Eventually(t, func() bool {
		backups, err := backup.List(t.Context(), b, m.ClusterID)
		return err == nil && backups[0].RestorableTo >= wanted
	}, testTimeout, 100*time.Millisecond, "the archived log must have no gap")
	for p := range uint32(16) {
		require.Eventually(t, func() bool { return hash(nodes[2], p) == hash(leaderOf(t, p, nodes...), p) }, testTimeout, 10*time.Millisecond)
	}

	pointInTime, err := restore.At(t.Context(), b, wanted, t.TempDir(), m.ClusterID)
	require.NoError(t, err)
	for p := range 16 {
		restored, err := pointInTime.Store(t.Context(), p)
		require.NoError(t, err)
		require.Equal(t, hash(nodes[2], uint32(p)), restored.Hash())
	}
}

func TestFullnessIsLoggedOnce(t *testing.T) {
	var out bytes.Buffer
	l, ledger := fullnessLog{logger: slog.New(slog.NewTextHandler(&out, nil))}, capacity.New("n1", mib)
	lines := func(now, live int64) int {
		ledger.Update(capacity.Replica{Member: true, Live: live}, capacity.Garbage{})
		l.update(now, ledger.FullNode(now))
		return strings.Count(out.String(), "\n")
	}
	require.Zero(t, lines(fullnessQuiet, mib-1))
	for i := range int64(10) { // a node at its limit alternates between full and not full
		require.Equal(t, 1, lines(fullnessQuiet*(4+i)/4, mib-i%2))
	}
	require.Regexp(t, "refusing writes.* fullNode=n1", out.String())
	require.Equal(t, 2, lines(5*fullnessQuiet, 0))
	require.Equal(t, 2, lines(6*fullnessQuiet, 0))
	require.Contains(t, out.String(), "accepting writes again")
}

func TestNewNodeOnAFullVolumeSaysWhatToDoAndStartsLater(t *testing.T) {
	t.Parallel()
	s, fs := newTestNode(t, "/n1"), crashfs.New()
	s.fs = fs
	fs.SetSize(1)
	_, err := Open(Options{FS: fs, Dir: s.dir, Log: s.log, Logger: slog.New(slog.DiscardHandler)})
	require.ErrorContains(t, err, "enlarge the volume")
	fs.SetSize(24 * mib)
	s.start()
	publish(t, testMap([]*testNode{s}, 1, 1), s)
	waitReady(t, s)
}
