package node

import (
	"bytes"
	"slices"
	"strconv"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/types/streams"
)

// multiWait is a blocking command with keys in several partitions, such as BLPOP a b. It must pop from only one key, so
// it tries the keys one at a time, in argument order. If all are empty, it watches all partitions at once with blocking
// calls that pop nothing (see command.LookArgs), and then retries the keys that became ready. If another client gets
// there first, it blocks again and keeps its position in the queue.
type multiWait struct {
	node         *Node
	call         *command.Call
	keys         []multiWaitKey
	began, until int64 // as in replica.Wait
	// moves is true if the element is moved to a key in another partition.
	moves bool

	mu      sync.Mutex
	ended   bool // unblocked early
	waited  bool
	pending int    // watches in flight
	ready   []int  // indexes of the keys that became ready
	failed  []byte // error reply of a failed watch
}

type multiWaitKey struct {
	partition uint32
	key       []byte
	args      [][]byte        // the call's arguments, reduced to this key
	watcher   *command.Client // cancels the latest watch
}

func (n *Node) startMultiWait(v *view, c *command.Call, start, until int64) {
	s := &multiWait{node: n, call: c, began: start, until: until}
	all := []int{}
	for i, key := range c.Spec.KeyArgs(c.Args) {
		k := c.Args[key.Index]
		s.keys = append(s.keys, multiWaitKey{partition: v.router.Partition(v.router.Slot(k)), key: k, args: singleKeyArgs(c, i)})
		all = append(all, i)
	}
	s.tryKeys(all)
}

// startBlockingMove starts a command such as BLMOVE whose source is in partition and whose destination is elsewhere. It
// waits for the source key, and then moves the element in a cross-partition transaction.
func (n *Node) startBlockingMove(partition uint32, c *command.Call, start, until int64) {
	source := c.Args[c.Spec.KeyArgs(c.Args)[0].Index]
	s := &multiWait{node: n, call: c, began: start, until: until, moves: true}
	s.keys = []multiWaitKey{{partition: partition, key: source, args: c.Spec.NonBlockingArgs(c.Args)}}
	s.tryKeys([]int{0})
}

// singleKeyArgs returns the call's arguments with all keys but the i-th removed.
func singleKeyArgs(c *command.Call, i int) [][]byte {
	first, last, _ := c.Spec.KeyRange(c.Args)
	args := append(slices.Clone(c.Args[:first]), c.Args[first+i])
	if c.Spec.KeySpecs[0].Paired {
		return append(args, c.Args[last+1+i])
	}
	if k := c.Spec.KeySpecs[0]; k.ByCount {
		args[k.Begin] = strconv.AppendInt(nil, 1, 10)
	}
	return append(args, c.Args[last+1:]...)
}

// tryKeys tries to pop from the given keys in turn, and blocks if all are empty.
func (s *multiWait) tryKeys(keys []int) {
	if len(keys) == 0 {
		s.wait()
		return
	}
	if s.call.Client.IsDisconnected() {
		s.finishEmpty()
		return
	}
	k := &s.keys[keys[0]]
	call := command.NewCall(catalog.Commands.Executable(k.args), k.args, s.call.Out.Proto)
	call.OnComplete = func(c *command.Call) {
		if c.Out.IsNull() || s.waited && bytes.HasPrefix(c.Out.Buf, []byte("-WRONGTYPE ")) {
			s.tryKeys(keys[1:])
			return
		}
		s.finish(c.Out.Buf)
	}
	now := s.node.clock.Monotonic()
	if s.moves {
		s.node.startTxn(&batch{node: s.node}, call, addSaturating(now, s.node.callTimeout))
		return
	}
	s.node.blockOnPartition(call, k.partition, s.began, now)
}

// wait blocks the client until a key becomes ready or the call times out.
func (s *multiWait) wait() {
	if s.isExpired() {
		s.finishEmpty()
		return
	}
	watches := make([]*command.Call, len(s.keys))
	s.mu.Lock()
	s.waited, s.pending, s.ready = true, len(s.keys), nil
	for i := range s.keys {
		k := &s.keys[i]
		spec, args := command.AwaitKeyArgs(s.call.Spec.Awaits, k.key)
		if s.call.Spec.Awaits == store.Stream {
			spec, args = streams.ProbeArgs(s.call.Args, k.key)
		}
		k.watcher, watches[i] = new(command.Client), command.NewCall(spec, args, 2)
		watches[i].Client, watches[i].OnComplete = k.watcher, func(c *command.Call) { s.onWatchReply(i, c) }
	}
	s.mu.Unlock()
	s.call.Client.Block(s.end)
	for i, c := range watches {
		s.node.blockOnPartition(c, s.keys[i].partition, s.began, s.until)
	}
}

// onWatchReply handles the reply to a watch. The first reply cancels the other watches, and the last one decides how to
// continue.
func (s *multiWait) onWatchReply(i int, c *command.Call) {
	s.mu.Lock()
	s.pending--
	switch {
	case c.Out.IsError():
		s.failed = bytes.Clone(c.Out.Buf)
	case !c.Out.IsNull():
		s.ready = append(s.ready, i)
	}
	last, fed, failed := s.pending == 0, s.ready, s.failed
	s.mu.Unlock()
	switch {
	case !last:
		s.cancelWatches()
	case len(fed) > 0:
		slices.Sort(fed)
		s.tryKeys(fed)
	case failed != nil && !s.isExpired():
		s.finish(failed)
	default:
		s.wait()
	}
}

func (s *multiWait) isExpired() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ended || s.node.clock.Monotonic() >= s.until
}

// end makes the call time out now.
func (s *multiWait) end() {
	s.mu.Lock()
	s.ended = true
	s.mu.Unlock()
	s.cancelWatches()
}

func (s *multiWait) cancelWatches() {
	s.mu.Lock()
	var watchers []*command.Client
	for i := range s.keys {
		watchers = append(watchers, s.keys[i].watcher)
	}
	s.mu.Unlock()
	for _, watcher := range watchers {
		watcher.Disconnect()
	}
}

func (s *multiWait) finishEmpty() {
	empty := command.Reply{Proto: s.call.Out.Proto}
	empty.NullArray()
	s.finish(empty.Buf)
}

func (s *multiWait) finish(reply []byte) {
	s.call.Client.Block(nil)
	s.call.Adopt(reply)
}
