package sim

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// watchers follow the change feeds of all partitions, including child partitions, resuming each request on a random
// node. The feeds must have no gaps and be identical for all watchers.
type watchers struct {
	w *world
	// changes is the change that a watcher received for each revision.
	changes map[stateKey]string
	// mergedAt holds the revisions of merges, after which a partition may skip revisions.
	mergedAt map[stateKey]bool
	// lastGap holds, for each partition that a watcher follows, the last time at which changes were no longer available to it.
	lastGap [watcherCount]map[uint32]int64
	// mayLoseWrites is set after a fault that is allowed to lose acknowledged writes.
	mayLoseWrites bool
	requests      int
	// checkedAfterGap counts the writes that were looked for although some watcher had a gap.
	checkedAfterGap int
}

// Values of watchers.lastGap that are not times.
const (
	noGap        = -1
	stoppedAtGap = math.MaxInt64
)

const watcherCount = 2

func (ws *watchers) start() {
	m := ws.w.store.record.Map
	if m == nil {
		ws.w.after(10*time.Millisecond, nil, ws.start)
		return
	}
	for i := range watcherCount {
		ws.lastGap[i] = map[uint32]int64{}
		for p := range uint32(len(m.Initial)) {
			ws.w.after(time.Duration(i)*time.Millisecond, nil, func() { ws.next(i, p, 0, ring.Spread) })
		}
	}
}

// next requests the changes after a revision.
func (ws *watchers) next(watcher int, partition uint32, after uint64, layout ring.Layout) {
	if _, follows := ws.lastGap[watcher][partition]; !follows {
		ws.lastGap[watcher][partition] = noGap
	}
	random := ws.w.random("watcher " + strconv.Itoa(watcher))
	p := ws.w.machines[random.IntN(len(ws.w.machines))].process
	later := func(after uint64) {
		ws.w.after(between(random, time.Millisecond, 200*time.Millisecond), nil, func() { ws.next(watcher, partition, after, layout) })
	}
	if p == nil || p.node == nil {
		later(after)
		return
	}
	size := 1 << random.IntN(14)
	if ws.w.clients.stopped {
		size = 1 << 20 // let every watcher catch up at the end
	}
	spec, args := operations.ChangesArgs(&operations.ChangesRequest{
		Partition: partition, After: after, Wait: between(random, 0, 3*time.Second), Bytes: size,
		Prefix: layout.WithoutKeyGroups().Convert(nil),
	})
	ws.requests++
	ws.w.clients.request(p, spec, args, func() { later(after) }, func(reply string) {
		switch change, moved := command.ParseLayoutError([]byte(reply)); {
		case moved:
			layout = change.Layout
			ws.mergedAt[stateKey{partition: partition, revision: change.Revision}] = true // it skips revisions too
			later(max(after, change.Revision))
		case strings.HasPrefix(reply, "-COMPACTED") && ws.w.config.Layouts:
			ws.lastGap[watcher][partition] = stoppedAtGap // it cannot tell the layout of the oldest change
		case operations.HasNoHistory([]byte(reply)) && ws.w.slotMap().IsMerged(partition):
			ws.lastGap[watcher][partition] = stoppedAtGap
		case strings.HasPrefix(reply, "-COMPACTED"):
			ws.lastGap[watcher][partition] = ws.w.now
			words := strings.Fields(reply)
			oldest, err := strconv.ParseUint(words[len(words)-1], 10, 64)
			if err != nil || oldest <= after+1 {
				ws.w.fail("a watcher of partition %d at revision %d received %q", partition, after, reply)
			}
			later(oldest - 1) // the oldest revision may not have been written yet
		case strings.HasPrefix(reply, "-AHEAD") && ws.w.oracle.powerLoss.at > 0:
			later(0)
		case strings.HasPrefix(reply, "-AHEAD"):
			ws.w.fail("a watcher of partition %d received revision %d, and then: %q", partition, after, reply)
		case strings.HasPrefix(reply, "-"):
			later(after)
		default:
			if revision, ended := ws.checkReply(watcher, partition, after, layout, reply); !ended {
				later(revision)
			}
		}
	})
}

// checkReply checks a batch of changes and returns the revision to resume from, or whether the partition
// was merged and has no more.
func (ws *watchers) checkReply(
	watcher int, partition uint32, after uint64, layout ring.Layout, reply string,
) (revision uint64, ended bool) {
	c, err := operations.DecodeChanges([]byte(reply))
	if err != nil {
		ws.w.fail("a watcher of partition %d received %q: %v", partition, reply, err)
		return after, false
	}
	last, maySkip := after, ws.mergedAt[stateKey{partition: partition, revision: after}]
	for i := range c.Changes {
		ch := &c.Changes[i]
		ch.Key = ring.Spread.Convert(ch.Key)
		isRepeated := ch.Kind == store.ChangeHandover && ch.Revision == last // a power loss may have given its revision to the handover
		if ch.Revision != last+1 && !(maySkip && ch.Revision > last) && !isRepeated {
			ws.w.fail("a watcher of partition %d at revision %d received revision %d next", partition, last, ch.Revision)
		}
		last, maySkip, ended = ch.Revision, ch.Kind == store.ChangeMerge, ch.Kind == store.ChangeHandover
		if maySkip {
			ws.mergedAt[stateKey{partition: partition, revision: last}] = true
		}
		if ch.Kind == store.ChangeSplit {
			ws.w.after(0, nil, func() { ws.next(watcher, ch.Into, ch.Revision, layout) })
		}
		if ch.Omitted && ch.Type == store.String { // a parent keeps longer values of an absorbed child than the child did
			continue
		}
		k, now := stateKey{partition: partition, revision: ch.Revision}, changeText(ch)
		if was, known := ws.changes[k]; known && was != now {
			ws.w.fail("watchers of partition %d received two different revisions %d: %s and %s", partition, ch.Revision, was, now)
		}
		ws.changes[k] = now
	}
	if c.Revision != last && !(maySkip && c.Revision > last) {
		ws.w.fail("a watcher of partition %d at revision %d received %d changes up to %d", partition, after, len(c.Changes), c.Revision)
	}
	return c.Revision, ended
}

// changeText returns the part of a change that must be the same for all watchers. It omits a collection's elements,
// which are read at the time of the request.
func changeText(ch *store.Change) string {
	if ch.Type != store.String {
		return fmt.Sprintf("%d %d %s", ch.Kind, ch.Type, ch.Key)
	}
	return fmt.Sprintf("%d %s=%s", ch.Kind, ch.Key, ch.Value)
}

// check verifies that every acknowledged SET of a register appeared exactly once in the change feed.
func (ws *watchers) check(ops []*operation) {
	if ws.mayLoseWrites {
		return
	}
	times := map[string]int{}
	for _, text := range ws.changes {
		times[text]++
	}
	for _, o := range ops {
		if o.args[0] != "SET" || o.outcome != answered || len(o.args) > 3 && o.args[3] == "NX" {
			continue
		}
		text := changeText(&store.Change{Kind: store.ChangeSet, Key: []byte(o.key), Value: []byte(o.args[2])})
		isDue := ws.mustHaveReceived(o)
		if times[text] > 1 || times[text] == 0 && isDue {
			ws.w.fail("watchers received an acknowledged write %d times: %v", times[text], o)
		}
		if isDue && (ws.hadGap(0) || ws.hadGap(1)) {
			ws.checkedAfterGap++
		}
	}
}

// mustHaveReceived reports whether some watcher has followed the partition of a write without a gap since before it was sent.
func (ws *watchers) mustHaveReceived(o *operation) bool {
	for watcher := range watcherCount {
		gap, follows := ws.lastGap[watcher][o.partition]
		if !ws.hadGap(watcher) || o.timesLogged > 0 && follows && gap < o.call { // a gap may have hidden a split
			return true
		}
	}
	return false
}

func (ws *watchers) hadGap(watcher int) bool {
	return slices.Max(slices.Collect(maps.Values(ws.lastGap[watcher]))) != noGap
}
