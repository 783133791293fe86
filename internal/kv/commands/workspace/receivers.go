package workspace

import "github.com/ringkv/ringkv/internal/kv/commands/command"

type channel struct {
	name    string
	sharded bool
}

// countReceivers returns the reply to a script's PUBLISH, whose message is sent once the call has committed. Unlike a server query, it
// needs no keys, so the script can wait for it. Running the script again would not do, because a channel may be named after the time.
func (x *execution) countReceivers(call *Call, m command.Message) int64 {
	to := channel{string(m.Channel), m.Sharded}
	count, isKnown := call.receivers[to]
	if isKnown || x.probe != nil || call.Client == nil || call.Client.CountReceivers == nil {
		return count
	}
	x.Cluster.Await(func() { count = call.Client.CountReceivers([]byte(to.name), to.sharded) })
	if call.receivers == nil {
		call.receivers = map[channel]int64{}
	}
	call.receivers[to] = count
	return count
}
