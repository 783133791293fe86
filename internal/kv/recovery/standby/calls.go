package standby

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// The names of the calls. They are part of the wire protocol.
const (
	// The other cluster calls these on any node, which forwards them to the active manager.
	callReport    = "report"
	callTimeline  = "timeline"
	callLog       = "log"
	callSnapshot  = "snapshot"
	callPartition = "partition"
	callVacancy   = "vacancy"
	// Nodes call these on the active manager.
	callNotice = "notice"
	callAct    = "act"
	// The active manager calls these on all nodes.
	callEntries      = "entries"
	callRefresh      = "refresh"
	callArchive      = "archive"
	callFlushArchive = "flush-archive"
	callRevision     = "revision"
	// These concern the snapshot that the node holds for a new standby.
	callHeldSnapshot    = "held-snapshot"
	callHeldPartition   = "held-partition"
	callReleaseSnapshot = "release-snapshot"
)

// CallFromCluster serves a call from the other cluster, whose login has been checked.
func (mgr *Manager) CallFromCluster(ctx context.Context, name string, body []byte) (io.ReadCloser, error) {
	if !slices.Contains([]string{callReport, callTimeline, callLog, callSnapshot, callPartition, callVacancy}, name) {
		return nil, errUnknownCall(name)
	}
	if err := mgr.opts.Access.checkHold(name); err != nil && name != callTimeline { // a former primary must always learn of its successor
		return nil, err
	}
	return mgr.forward(ctx, name, body)
}

func errUnknownCall(name string) error {
	return fmt.Errorf("this version has no replication call %.32q: %w", name, cluster.ErrInvalid)
}

// Call serves a call from a node of the same cluster. The body is JSON, and so is the reply unless it has a snapshot or log entries.
func (mgr *Manager) Call(ctx context.Context, name string, body []byte) (io.ReadCloser, error) {
	switch host := mgr.opts.Host; name {
	case callEntries:
		return serveLogReply(ctx, body, func(_ context.Context, r *LogRequest) (*LogReply, error) { return host.ReadLog(r) })
	case callRefresh:
		mgr.refresh(ctx)
		return reply(struct{}{})
	case callArchive:
		host.StartArchiveRound()
		return reply(struct{}{})
	case callFlushArchive:
		if err := poll(ctx, host.FlushArchive()); err != nil {
			return nil, err
		}
		return reply(struct{}{})
	case callRevision:
		return reply(host.Map().Revision)
	case callHeldSnapshot:
		return serve(ctx, body, mgr.seeds.manifest)
	case callHeldPartition:
		return mgr.seeds.open(ctx, body)
	case callReleaseSnapshot:
		return serve(ctx, body, mgr.seeds.release)
	}
	s := mgr.session.Load()
	if s == nil || !s.isLoaded() {
		return nil, errNoManager
	}
	switch name {
	case callNotice:
		return serve(ctx, body, s.notice)
	case callAct:
		return serve(ctx, body, s.act)
	case callReport:
		return serve(ctx, body, s.serveReport)
	case callTimeline:
		return serve(ctx, body, s.serveTimeline)
	case callLog:
		return serveLogReply(ctx, body, s.serveLog)
	case callVacancy:
		return serve(ctx, body, s.serveVacancy)
	case callSnapshot:
		return serve(ctx, body, s.serveSnapshot)
	case callPartition:
		return s.servePartition(ctx, body)
	}
	return nil, errUnknownCall(name)
}

func serve[Q, A any](ctx context.Context, body []byte, method func(context.Context, *Q) (A, error)) (io.ReadCloser, error) {
	request := new(Q)
	if err := decode(body, request); err != nil {
		return nil, err
	}
	answer, err := method(ctx, request)
	if err != nil {
		return nil, err
	}
	return reply(answer)
}

func decode(body []byte, into any) error {
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("the request body is not valid JSON for this call: %w: %w", err, cluster.ErrInvalid)
	}
	return nil
}

func reply(answer any) (io.ReadCloser, error) {
	content, err := json.Marshal(answer)
	return bufferedReply{bytes.NewBuffer(content)}, err
}

// bufferedReply is a reply that is in memory, and so need not be copied.
type bufferedReply struct{ *bytes.Buffer }

func (bufferedReply) Close() error { return nil }

// call makes a call whose reply is JSON.
func call[A any](ctx context.Context, to Peer, name string, request any) (*A, error) {
	content, err := exchange(ctx, to, name, request)
	if err != nil {
		return nil, err
	}
	answer := new(A)
	if json.Unmarshal(content, answer) != nil {
		return nil, errForeignResponse
	}
	return answer, nil
}

var errForeignResponse = errors.New("the response is not from a ringkv node")

// exchange makes a call, and returns the body of the reply.
func exchange(ctx context.Context, to Peer, name string, request any) ([]byte, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	r, err := to.Call(ctx, name, body)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if buffered, ok := r.(bufferedReply); ok {
		return buffered.Bytes(), nil
	}
	return io.ReadAll(r) // to the end, so that the connection is reused
}

// peerFunc is a function that implements Peer.
type peerFunc func(ctx context.Context, name string, body []byte) (io.ReadCloser, error)

// Call implements Peer.
func (f peerFunc) Call(ctx context.Context, name string, body []byte) (io.ReadCloser, error) {
	return f(ctx, name, body)
}
