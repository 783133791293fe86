package node

import (
	"sync/atomic"
	"time"
)

// A client's PUBLISH is sent by the client's node, and a script's by the node that executes the script. Messages from different
// nodes can overtake each other. So, like PUBLISH, a script that has published is answered only after every node has handed the
// messages to its subscribers: whatever the client publishes after the reply arrives later.

// afterDelivery calls then once, when all messages that this node has sent so far are delivered. A slow node delays it by at
// most half of the time until the deadline (monotonic), so that the reply is still in time.
func (n *Node) afterDelivery(deadline int64, then func()) {
	var pending atomic.Pointer[func()]
	pending.Store(&then)
	finish := func() {
		if f := pending.Swap(nil); f != nil {
			(*f)()
		}
	}
	all := &count{done: func(int) { n.afterFunc(0, finish) }} // done runs under locks that the callback may need
	all.open.Store(1)
	waits := false
	for _, id := range *n.users.peers.Load() {
		waits = n.outgoing(id).awaitNewest(all) || waits
	}
	if n.messages.subscribers.Load() != nil {
		all.open.Add(1)
		n.messages.arrived.post(arrival{delivered: all})
		waits = true
	}
	if !waits {
		then()
		return
	}
	n.afterFunc(min(messagePatience, time.Duration(deadline-n.clock.Monotonic())/2), finish)
	all.add(0)
}

// awaitNewest makes a count wait for the newest message to the node, and so for all of them. It reports whether there is one.
func (o *outgoing) awaitNewest(all *count) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	letters := o.waiting
	if len(letters) == 0 && len(o.bundles) > 0 {
		letters = o.bundles[len(o.bundles)-1].letters
	}
	if len(letters) == 0 || o.late {
		return false
	}
	newest := letters[len(letters)-1]
	newest.awaited = append(newest.awaited, all)
	all.open.Add(1)
	return true
}
