// Package keywatch reads a watch of keys from one node, so that another node can continue it. The Go client and kvctl both use it, and
// differ only in how they find the next node.
package keywatch

import (
	"context"
	"errors"
	"time"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// silenceLimit is three heartbeat intervals. A node that cannot reach a leader sends nothing, and another node may be able to reach it.
const silenceLimit = 15 * time.Second

// Receive passes the messages of a watch to yield. It returns nil once yield returns false, and an error if the stream ends, breaks or
// stays silent. request then resumes after the last message, so a watch that is continued with it misses and repeats nothing.
func Receive(ctx context.Context, node kvv1connect.KVClient, request *kvv1.WatchRequest, yield func(*kvv1.WatchResponse) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(silenceLimit, cancel)
	defer silence.Stop()
	stream, err := node.Watch(ctx, request)
	if err != nil {
		return err
	}
	defer stream.Close()
	for stream.Receive() {
		silence.Stop() // a slow caller is not a silent node
		request.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: stream.Msg().GetResumeToken()}
		if !yield(stream.Msg()) {
			return nil
		}
		silence.Reset(silenceLimit)
	}
	if err := stream.Err(); err != nil {
		return err
	}
	return errors.New("the node closed the watch")
}
