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

// wideWait is a call that waits for elements of keys in several partitions, as BLPOP a b can. Only
// one of them may give it something. So it asks for one key after the other, in the order of the
// call. If there is nothing it waits in all partitions at once, by calls that take nothing (see
// command.LookArgs), and begins again with the keys that were fed. Another client may be faster;
// then it goes on waiting, in its old place.
type wideWait struct {
	node         *Node
	call         *command.Call
	keys         []wideKey
	began, until int64 // as of replica.Wait
	// moves: an element goes to a key of another partition.
	moves bool

	mu     sync.Mutex
	ended  bool // its time is over
	waited bool
	open   int    // looks that are not answered yet
	fed    []int  // keys that have something
	failed []byte // the reply to a look that could not wait
}

type wideKey struct {
	partition uint32
	key       []byte
	args      [][]byte        // of the call, for this key alone
	look      *command.Client // ends the newest look
}

func (n *Node) startWide(v *view, c *command.Call, began, until int64) {
	s := &wideWait{node: n, call: c, began: began, until: until}
	all := []int{}
	for i, key := range c.Spec.KeyArgs(c.Args) {
		k := c.Args[key.Index]
		s.keys = append(s.keys, wideKey{partition: v.router.Partition(v.router.Slot(k)), key: k, args: oneKeyOf(c, i)})
		all = append(all, i)
	}
	s.take(all)
}

// startMove starts a call that moves an element, as BLMOVE does, from a key in this partition to one in
// another one: it waits for the one key, and then both are had together.
func (n *Node) startMove(partition uint32, c *command.Call, began, until int64) {
	source := c.Args[c.Spec.KeyArgs(c.Args)[0].Index]
	s := &wideWait{node: n, call: c, began: began, until: until, moves: true}
	s.keys = []wideKey{{partition: partition, key: source, args: c.Spec.Hasty(c.Args)}}
	s.take([]int{0})
}

// oneKeyOf returns the arguments of a call as if it had its key number i alone.
func oneKeyOf(c *command.Call, i int) [][]byte {
	first, last, _ := c.Spec.KeyRange(c.Args)
	args := append(slices.Clone(c.Args[:first]), c.Args[first+i])
	if c.Spec.KeySpecs[0].Half {
		return append(args, c.Args[last+1+i])
	}
	if k := c.Spec.KeySpecs[0]; k.ByCount {
		args[k.Begin] = strconv.AppendInt(nil, 1, 10)
	}
	return append(args, c.Args[last+1:]...)
}

// take asks for elements of some keys, one after the other, and then waits.
func (s *wideWait) take(keys []int) {
	if len(keys) == 0 {
		s.wait()
		return
	}
	if s.call.Client.HasLeft() {
		s.finishEmpty()
		return
	}
	k := &s.keys[keys[0]]
	call := command.NewCall(catalog.Commands.Executable(k.args), k.args, s.call.Out.Proto)
	call.OnComplete = func(c *command.Call) {
		if c.Out.IsNull() || s.waited && bytes.HasPrefix(c.Out.Buf, []byte("-WRONGTYPE ")) {
			s.take(keys[1:])
			return
		}
		s.finish(c.Out.Buf)
	}
	now := s.node.clock.Monotonic()
	if s.moves {
		s.node.startTogether(&batch{node: s.node}, call, after(now, s.node.callTimeout))
		return
	}
	s.node.beginWait(call, k.partition, s.began, now)
}

// wait waits until one of the keys has something, or the time is over.
func (s *wideWait) wait() {
	if s.isOver() {
		s.finishEmpty()
		return
	}
	looks := make([]*command.Call, len(s.keys))
	s.mu.Lock()
	s.waited, s.open, s.fed = true, len(s.keys), nil
	for i := range s.keys {
		k := &s.keys[i]
		spec, args := command.LookArgs(s.call.Spec.Awaits, k.key)
		if s.call.Spec.Awaits == store.Stream {
			spec, args = streams.LookArgs(s.call.Args, k.key)
		}
		k.look, looks[i] = new(command.Client), command.NewCall(spec, args, 2)
		looks[i].Client, looks[i].OnComplete = k.look, func(c *command.Call) { s.looked(i, c) }
	}
	s.mu.Unlock()
	s.call.Client.Block(s.end)
	for i, c := range looks {
		s.node.beginWait(c, s.keys[i].partition, s.began, s.until)
	}
}

// looked takes the answer to a look. The first ends the others, and the last decides.
func (s *wideWait) looked(i int, c *command.Call) {
	s.mu.Lock()
	s.open--
	switch {
	case c.Out.IsError():
		s.failed = bytes.Clone(c.Out.Buf)
	case !c.Out.IsNull():
		s.fed = append(s.fed, i)
	}
	last, fed, failed := s.open == 0, s.fed, s.failed
	s.mu.Unlock()
	switch {
	case !last:
		s.endLooks()
	case len(fed) > 0:
		slices.Sort(fed)
		s.take(fed)
	case failed != nil && !s.isOver():
		s.finish(failed)
	default:
		s.wait()
	}
}

func (s *wideWait) isOver() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ended || s.node.clock.Monotonic() >= s.until
}

// end ends the time of the call.
func (s *wideWait) end() {
	s.mu.Lock()
	s.ended = true
	s.mu.Unlock()
	s.endLooks()
}

func (s *wideWait) endLooks() {
	s.mu.Lock()
	var looks []*command.Client
	for i := range s.keys {
		looks = append(looks, s.keys[i].look)
	}
	s.mu.Unlock()
	for _, look := range looks {
		look.Leave()
	}
}

func (s *wideWait) finishEmpty() {
	empty := command.Reply{Proto: s.call.Out.Proto}
	empty.NullArray()
	s.finish(empty.Buf)
}

func (s *wideWait) finish(reply []byte) {
	s.call.Client.Block(nil)
	s.call.Adopt(reply)
}
