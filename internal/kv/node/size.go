package node

import (
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/transport"
)

// minBytesPerSecond is the assumed worst-case throughput for a command or reply, including replication and disk writes
// on busy machines.
const minBytesPerSecond = 2 << 20

// transferTime returns the extra time allowed for a command or reply of the given size.
func transferTime(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / minBytesPerSecond
}

// Only the node that executes a forwarded command knows the size of the reply. It announces a large reply so that the
// sender extends its deadline. The announcement is an unsolicited reply, which older versions ignore. Its ID is the
// request ID with announcedBit flipped, and its body is the size.
const announcedBit = 1 << 63

// announceThreshold is the minimum size of a reply that is announced.
const announceThreshold = 1 << 20

func announcement(id uint64, size int) *transport.ForwardReply {
	return &transport.ForwardReply{ID: id ^ announcedBit, Status: transport.ForwardOK, Reply: strconv.AppendInt(nil, int64(size), 10)}
}

// extendForAnnounced extends a call's deadline if reply announces a large reply to it. Other replies are ignored.
func (f *forwardTable) extendForAnnounced(reply *transport.ForwardReply) {
	f.mu.Lock()
	defer f.mu.Unlock()
	x, ok := f.pending[reply.ID^announcedBit]
	if !ok {
		return
	}
	if size, err := strconv.Atoi(string(reply.Reply)); err == nil && size > 0 {
		x.request.Deadline += transferTime(min(size, transport.MaxRecordBytes)).Nanoseconds()
	}
}
