package command

import "strconv"

// PUBLISH replies with its number of receivers, which no replica knows. A script that uses this reply therefore runs on the client's
// node, like one with a server query. It runs with 0 for the channels that have not been counted yet, the node counts all of them in one
// round, and the script runs again. Its messages are sent once it has committed.

// maxCountingRounds ends a script whose channels differ in each attempt.
const maxCountingRounds = 100

// ReceiversFunc returns the number of receivers in the cluster for each channel. It may block, and any goroutine may call it.
type ReceiversFunc func(channels [][]byte, sharded bool) []int64

// Receivers holds the numbers of receivers that the scripts of one call have asked for. The zero value is empty.
type Receivers struct {
	counts  map[channelName]int64
	pending map[channelName]struct{}
	rounds  int
}

type channelName struct {
	name    string
	sharded bool
}

// HasPending reports whether any channel has yet to be counted.
func (rs *Receivers) HasPending() bool { return rs != nil && len(rs.pending) > 0 }

// Count counts the receivers of the pending channels on the client's server.
func (rs *Receivers) Count(client *Client) {
	if rs.counts == nil {
		rs.counts = map[channelName]int64{}
	}
	byKind := map[bool][][]byte{}
	for c := range rs.pending {
		byKind[c.sharded] = append(byKind[c.sharded], []byte(c.name))
	}
	for sharded, channels := range byKind {
		counts := make([]int64, len(channels))
		if client != nil && client.CountReceivers != nil {
			counts = client.CountReceivers(channels, sharded)
		}
		for i, name := range channels {
			rs.counts[channelName{string(name), sharded}] = counts[i]
		}
	}
	rs.pending = nil
	rs.rounds++
}

// ReplyReceivers appends the reply to a script's PUBLISH. It returns false if that is not the true reply; the script must then be rolled
// back, and run on the client's node.
func (c *Context) ReplyReceivers(m Message, r *Reply) bool {
	if c.HasNoClients {
		r.Int(0)
		return true
	}
	rs := c.Receivers
	if rs == nil {
		r.Error(ErrNeedsServer)
		return false
	}
	channel := channelName{string(m.Channel), m.Sharded}
	if count, ok := rs.counts[channel]; ok {
		r.Int(count)
		return true
	}
	if rs.rounds == maxCountingRounds {
		r.Error("ERR the script has published to a different channel in each of " + strconv.Itoa(maxCountingRounds) + " attempts to count " +
			"the receivers: pass the channel as an argument, or do not use the reply of PUBLISH")
		return true
	}
	if rs.pending == nil {
		rs.pending = map[channelName]struct{}{}
	}
	rs.pending[channel] = struct{}{}
	r.Int(0)
	return false
}
