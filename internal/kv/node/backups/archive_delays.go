package backups

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// The backup manager sees only after minutes that the archive has stopped growing, and cannot see why. So a node whose log is overdue
// tells all others, one of which is the manager.

const (
	// maxRoundDelay is how long archiving may take or fail before that is reported. A few lost requests take less.
	maxRoundDelay = 20 * time.Second
	// A node repeats its notice every delayNoticeInterval, and each is valid for delayNoticeLifetime.
	delayNoticeInterval, delayNoticeLifetime = time.Second, 5 * time.Second
)

// delays tracks the nodes that are late with their logs. A notice is a cluster.BackupProblem in JSON. Times are monotonic.
type delays struct {
	mux  *peer.Mux
	self cluster.NodeID
	name string
	now  func() int64

	mu         sync.Mutex // guards the fields below
	isPending  bool       // a round has begun, and none has succeeded since
	nextNotice int64
	lastError  error
	notices    map[cluster.NodeID]delayNotice
}

type delayNotice struct {
	problem  cluster.BackupProblem
	received int64
}

func newDelays(c Config, mux *peer.Mux) *delays {
	d := &delays{mux: mux, self: c.Runtime.ID, name: c.Runtime.Name, now: c.Runtime.Clock.Monotonic, notices: map[cluster.NodeID]delayNotice{}}
	mux.HandleNotice(peer.LogDelayed, d.record)
	return d
}

// begin notes the start of a round.
func (d *delays) begin(now int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.isPending {
		d.isPending, d.nextNotice = true, now+maxRoundDelay.Nanoseconds()
	}
}

// end notes the result of a round. The success of a partial round does not make up for an earlier failure.
func (d *delays) end(err error, isPartial bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil || !isPartial {
		d.lastError = err
	}
	d.isPending = d.lastError != nil
}

// announce tells all nodes if this one is late.
func (d *delays) announce(now int64, url string) {
	d.mu.Lock()
	isDue, err := d.isPending && now >= d.nextNotice, d.lastError
	if isDue {
		d.nextNotice = now + delayNoticeInterval.Nanoseconds()
	}
	d.mu.Unlock()
	if !isDue {
		return
	}
	problem := cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: url + " responds too slowly, or not at all"}
	if err != nil {
		problem = *backup.ProblemOf(err)
	}
	problem.Message = fmt.Sprintf("node %s is more than %s late in archiving its log: %s", d.name, maxRoundDelay, problem.Message)
	notice, err := json.Marshal(problem)
	if err != nil {
		return
	}
	d.record(d.self, notice)
	for _, id := range d.mux.Peers() {
		d.mux.Notify(id, peer.LogDelayed, notice)
	}
}

func (d *delays) record(from cluster.NodeID, notice []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := (delayNotice{received: d.now()}); json.Unmarshal(notice, &n.problem) == nil {
		d.notices[from] = n
	}
}

// Delay returns why some node of the cluster is late in archiving its log, or nil.
func (a *Archiver) Delay() *cluster.BackupProblem {
	d := a.delays
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(d.notices)) {
		if n := d.notices[id]; d.now()-n.received < delayNoticeLifetime.Nanoseconds() {
			return &n.problem
		}
	}
	return nil
}
