package sim

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// watchers follow the change feeds of all partitions, including child partitions, resuming each request on a random
// node. The feeds must have no gaps and be identical for all watchers.
type watchers struct {
	w *world
	// changes is the change that a watcher received for each revision.
	changes map[stateKey]string
	// missed is set if some changes were no longer available.
	missed   bool
	requests int
}

const watcherCount = 2

func (ws *watchers) start() {
	for i := range watcherCount {
		for p := range uint32(ws.w.config.Partitions) {
			ws.w.after(time.Duration(i)*time.Millisecond, nil, func() { ws.next(i, p, 0) })
		}
	}
}

// next requests the changes after a revision.
func (ws *watchers) next(watcher int, partition uint32, after uint64) {
	random := ws.w.random("watcher " + strconv.Itoa(watcher))
	p := ws.w.machines[random.IntN(len(ws.w.machines))].process
	later := func(after uint64) {
		ws.w.after(between(random, time.Millisecond, 200*time.Millisecond), nil, func() { ws.next(watcher, partition, after) })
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
	})
	ws.requests++
	ws.w.clients.request(p, spec, args, func() { later(after) }, func(reply string) {
		switch {
		case strings.HasPrefix(reply, "-COMPACTED"):
			ws.missed = true
			words := strings.Fields(reply)
			oldest, err := strconv.ParseUint(words[len(words)-1], 10, 64)
			if err != nil || oldest <= after+1 {
				ws.w.fail("a watcher of partition %d that has revision %d is told %q", partition, after, reply)
			}
			later(oldest - 1) // the oldest revision may not have been written yet
		case strings.HasPrefix(reply, "-AHEAD") && ws.w.oracle.powerLoss.at > 0:
			later(0)
		case strings.HasPrefix(reply, "-AHEAD"):
			ws.w.fail("a watcher of partition %d was told of revision %d, and now: %q", partition, after, reply)
		case strings.HasPrefix(reply, "-"):
			later(after)
		default:
			later(ws.checkReply(watcher, partition, after, reply))
		}
	})
}

// checkReply checks a batch of changes and returns the revision to resume from.
func (ws *watchers) checkReply(watcher int, partition uint32, after uint64, reply string) uint64 {
	c, err := operations.DecodeChanges([]byte(reply))
	if err != nil {
		ws.w.fail("a watcher of partition %d is told %q: %v", partition, reply, err)
		return after
	}
	if c.Revision != after+uint64(len(c.Changes)) {
		ws.w.fail("a watcher of partition %d that has revision %d is told %d changes up to %d", partition, after, len(c.Changes), c.Revision)
	}
	for i := range c.Changes {
		ch := &c.Changes[i]
		if ch.Revision != after+1+uint64(i) {
			ws.w.fail("a watcher of partition %d that has revision %d is told of revision %d next", partition, after+uint64(i), ch.Revision)
		}
		if ch.Kind == store.ChangeSplit {
			ws.w.after(0, nil, func() { ws.next(watcher, ch.Into, ch.Revision) })
		}
		k, now := stateKey{partition: partition, revision: ch.Revision}, changeText(ch)
		if was, known := ws.changes[k]; known && was != now {
			ws.w.fail("watchers of partition %d are told of two revisions %d: %s and %s", partition, ch.Revision, was, now)
		}
		ws.changes[k] = now
	}
	return c.Revision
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
	if ws.missed {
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
		if times[text] != 1 {
			ws.w.fail("watchers were told %d times of an acknowledged write: %v", times[text], o)
		}
	}
}
