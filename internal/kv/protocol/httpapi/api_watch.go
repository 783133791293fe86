package httpapi

import (
	"context"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/tasks"
)

const (
	defaultHeartbeat = 5 * time.Second
	minHeartbeat     = 100 * time.Millisecond
	// maxHeartbeat bounds how long a leader may be asked to wait for a change.
	maxHeartbeat = time.Minute
	// watchBytes is the approximate size limit of one poll's response.
	watchBytes = 256 << 10
	// watchGrace is added to a poll's timeout to allow for an election.
	watchGrace = 5 * time.Second
)

// watch is a running Watch call. One goroutine per partition long-polls the partition's leader for changes after the
// last revision it received. A poll is a linearizable read that is routed to the current leader, so an election only
// delays it.
//
// A split appears as a change in the parent partition, after which the watch follows the child. A merge appears in both
// partitions. To keep each key's changes in order, the watch suspends the parent there until the child's changes have ended.
type watch struct {
	service   *service
	request   *kvv1.WatchRequest
	target    []byte       // the watched key or prefix, as a storage key
	user      *access.User // the watching user, with its initial permissions
	position  watchPosition
	slotMap   *ring.SlotMap                 // the partition layout that position refers to
	stops     map[uint32]context.CancelFunc // by partition; each stops a polling goroutine
	responded map[uint32]bool               // partitions that have responded since the last heartbeat
	suspended map[uint32]uint32             // by parent: the merged child for whose end it waits
	heartbeat time.Duration
	results   chan pollResult
	memory    watchMemory

	layoutChanges int             // the number of layout changes when the watch started
	drained       map[uint32]bool // see followLayout
}

// pollResult is a partition's response to one poll.
type pollResult struct {
	ctx       context.Context // done once the watch has stopped following the partition
	partition uint32
	changes   *operations.Changes
	err       *connect.Error
	moved     *ring.LayoutChange // set if the partition has no more changes in the watch's layout
	reply     *command.Account   // holds the memory of changes until it is closed; nil without a budget
}

// Watch implements the KV service.
func (s *service) Watch(ctx context.Context, r *kvv1.WatchRequest, stream *connect.ServerStream[kvv1.WatchResponse]) error {
	disableProxyBuffering(stream.ResponseHeader())
	return s.watch(ctx, r, stream.Send)
}

// disableProxyBuffering asks proxies such as nginx to forward the response as it is written.
func disableProxyBuffering(h http.Header) { h.Set("X-Accel-Buffering", "no") }

// watch runs a watch until ctx ends or send fails.
func (s *service) watch(ctx context.Context, r *kvv1.WatchRequest, send func(*kvv1.WatchResponse) error) error {
	w, err := s.newWatch(r)
	if err == nil {
		w.user, err = s.authorizeWatch(ctx, r)
	}
	if err != nil {
		return err
	}
	if err := w.memory.open(ctx, len(w.position.revisions)); err != nil {
		return err
	}
	defer w.memory.close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	unregister := s.kicks.Add(w.user.Name(), cancel)
	defer unregister()
	if r.GetResumeToken() == nil {
		if err := w.initPosition(ctx); err != nil {
			return err
		}
	}
	for p, revision := range w.position.revisions {
		w.start(ctx, p, revision)
	}
	return w.run(ctx, send)
}

// start starts following a partition's changes after the given revision.
func (w *watch) start(ctx context.Context, partition uint32, after uint64) {
	ctx, stop := context.WithCancel(ctx)
	w.stops[partition], w.position.revisions[partition] = stop, after
	go w.follow(ctx, partition, after)
}

// newWatch validates a request and creates its watch.
func (s *service) newWatch(r *kvv1.WatchRequest) (*watch, *connect.Error) {
	t, ok := s.backend.Placement()
	if !ok {
		return nil, noCluster()
	}
	w := &watch{
		service: s, request: r, heartbeat: defaultHeartbeat, results: make(chan pollResult),
		stops: map[uint32]context.CancelFunc{}, responded: map[uint32]bool{}, suspended: map[uint32]uint32{},
		drained: map[uint32]bool{},
	}
	if r.Heartbeat != nil {
		if w.heartbeat = r.Heartbeat.AsDuration(); w.heartbeat < minHeartbeat || w.heartbeat > maxHeartbeat {
			return nil, invalid("heartbeat is %v: use %v to %v", w.heartbeat, minHeartbeat, maxHeartbeat)
		}
	}
	switch target := r.GetTarget().(type) {
	case *kvv1.WatchRequest_Key:
		if err := w.setTarget(target.Key); err != nil {
			return nil, err
		}
	case *kvv1.WatchRequest_Prefix:
		if err := w.setTarget(target.Prefix); err != nil {
			return nil, err
		}
		if _, ok := r.GetStart().(*kvv1.WatchRequest_AfterVersion); ok {
			return nil, invalid("after_version applies only to a single key, because each partition has its own revision: use " +
				"resume_token with a prefix")
		}
	default:
		return nil, invalid("no target is set: set key, or prefix (empty for all keys)")
	}
	w.chooseLayout(t)
	w.locate(t)
	if token := r.GetResumeToken(); token != nil {
		if err := w.position.resume(token, t.SlotMap); err != nil {
			return nil, err
		}
	}
	return w, nil
}

// locate finds the partitions that hold the watched keys.
func (w *watch) locate(t *topology.Placement) {
	w.slotMap, w.position = t.SlotMap, watchPosition{cluster: t.Map.Lineage(), revisions: map[uint32]uint64{}}
	for _, p := range t.SlotMap.InOrder() {
		if !w.isSinglePartition() || p == t.Partition(w.target) {
			w.position.revisions[p] = operations.FromNow
		}
	}
}

// isSinglePartition reports whether all watched keys are in one partition.
func (w *watch) isSinglePartition() bool {
	return w.isForKey() || ring.IsSinglePartition(w.target)
}

func (w *watch) isForKey() bool {
	_, isKey := w.request.GetTarget().(*kvv1.WatchRequest_Key)
	return isKey
}

// setTarget sets the watched key or prefix.
func (w *watch) setTarget(target []byte) (err *connect.Error) {
	if err = checkKey(target); err != nil {
		return err
	}
	if w.isForKey() {
		w.target, err = w.service.storageKey(w.request.GetDatabase(), target)
	} else {
		w.target, err = w.service.storagePrefix(w.request.GetDatabase(), target)
	}
	return err
}

// follow polls a partition for changes until ctx is done.
func (w *watch) follow(ctx context.Context, partition uint32, after uint64) {
	request := operations.ChangesRequest{Partition: partition, After: after, Prefix: w.target, Bytes: watchBytes}
	if w.isForKey() {
		request.Key = append([]byte{}, w.target...)
	}
	for {
		revision, ok := w.pollAndDeliver(ctx, &request)
		if !ok {
			return
		}
		request.After, request.Wait = revision, w.heartbeat/2
	}
}

// pollAndDeliver polls until it gets a result, delivers the result to the watch, and returns the revision that it covers. It
// returns false on error or when ctx is done. While the partition has no leader or the node has no memory for the changes, it
// retries, and the watch sends no heartbeats.
func (w *watch) pollAndDeliver(ctx context.Context, r *operations.ChangesRequest) (revision uint64, ok bool) {
	for {
		a := w.poll(ctx, r)
		a.ctx = ctx
		if a.err != nil && strings.Contains(a.err.Message(), command.NotPrimaryText) { // only another cluster can continue the watch
			a.err = notExecuted(command.NotPrimaryText + ", and serves no watches: watch the primary cluster")
		} else if a.err != nil && (a.err.Code() == connect.CodeUnavailable || a.err.Code() == connect.CodeResourceExhausted) {
			a.release()
			if tasks.Sleep(ctx, minHeartbeat) != nil {
				return 0, false
			}
			continue
		}
		select {
		case w.results <- a:
			if a.err != nil || a.moved != nil {
				return 0, false
			}
			return a.changes.Revision, true
		case <-ctx.Done():
			a.release()
			return 0, false
		}
	}
}

// poll sends one request for changes. The caller must release the result.
func (w *watch) poll(ctx context.Context, r *operations.ChangesRequest) pollResult {
	ctx, cancel := context.WithTimeout(ctx, r.Wait+watchGrace)
	defer cancel()
	a := pollResult{partition: r.Partition, reply: w.memory.newReply()}
	spec, args := operations.ChangesArgs(r)
	p := w.service.readCharged(ctx, a.reply, func() *command.Call { return newCall(ctx, spec, args, 0) })
	reply, err := p.wait()
	if err != nil {
		a.err = err
		if err.Code() == connect.CodeDeadlineExceeded {
			a.err = notExecuted(err.Message())
		}
		if !p.call.IsComplete() {
			return a
		}
		switch change, moved := command.ParseLayoutError(p.call.Out.Buf); {
		case !moved:
			a.err = watchError(p.call.Out.Buf, r, a.err)
			if t, ok := w.service.backend.Placement(); ok && t.SlotMap.IsMerged(r.Partition) && operations.HasNoHistory(p.call.Out.Buf) {
				a.changes, a.err = mergedResult(r)
			}
		case r.After == operations.FromNow:
			a.err = notExecuted("the database layout is changing")
		default:
			a.err, a.moved, a.changes = nil, &change, &operations.Changes{Revision: r.After}
		}
		return a
	}
	var derr error
	if a.changes, derr = operations.DecodeChanges(reply); derr != nil {
		a.err = malformedResponse(derr)
	}
	return a
}

// mergedResult is the result of polling a merged partition whose changes are gone.
func mergedResult(r *operations.ChangesRequest) (*operations.Changes, *connect.Error) {
	if r.After == operations.FromNow {
		return &operations.Changes{}, nil // initPosition starts over
	}
	return nil, apiError(connect.CodeOutOfRange, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_COMPACTED, Partition: r.Partition},
		"compacted: partition %d was merged into another, and its changes are no longer available: read the keys again", r.Partition)
}

// watchError translates the error replies that are specific to watches.
func watchError(reply []byte, r *operations.ChangesRequest, err *connect.Error) *connect.Error {
	if oldest, ok := operations.Compacted(reply); ok {
		return apiError(connect.CodeOutOfRange, &kvv1.ErrorDetail{
			Reason: kvv1.Reason_REASON_COMPACTED, OldestRevision: oldest, Partition: r.Partition,
		}, "compacted: the changes in partition %d after revision %d are no longer available, and the oldest available revision is %d: "+
			"read the keys again",
			r.Partition, r.After, oldest)
	}
	if newest, ok := operations.Ahead(reply); ok {
		return invalid("partition %d has not reached revision %d: the latest is %d", r.Partition, r.After, newest)
	}
	return err
}

// initPosition reads the current revision of every watched partition. It starts over if a partition splits meanwhile,
// so the watch is guaranteed to see every later split.
func (w *watch) initPosition(ctx context.Context) *connect.Error {
	for {
		for p := range w.position.revisions {
			go w.pollAndDeliver(ctx, &operations.ChangesRequest{Partition: p, After: operations.FromNow})
		}
		for range w.position.revisions {
			a, err := w.next(ctx)
			if a.release(); err != nil {
				return err
			}
			w.position.revisions[a.partition] = a.changes.Revision
		}
		t, ok := w.service.backend.Placement()
		if !ok || !w.wasSplit(t.SlotMap) && t.LayoutChange.Count == w.layoutChanges {
			break
		}
		w.chooseLayout(t)
		w.locate(t)
	}
	if start, ok := w.request.GetStart().(*kvv1.WatchRequest_AfterVersion); ok {
		for p := range w.position.revisions {
			w.position.revisions[p] = start.AfterVersion
		}
	}
	return nil
}

// wasSplit reports whether a watched partition has split or merged between the watch's layout and now.
func (w *watch) wasSplit(now *ring.SlotMap) bool {
	for p := range w.position.revisions {
		if now.Extents[p] != w.slotMap.Extents[p] || now.Merges() != w.slotMap.Merges() {
			return true
		}
	}
	return false
}

// followSplit starts following the child of a split from its first revision, if it holds watched keys.
func (w *watch) followSplit(ctx context.Context, parent uint32, split *store.Change) {
	if w.isSinglePartition() {
		// This node routed the poll, so it already knows about the split.
		t, ok := w.service.backend.Placement()
		if !ok || int(ring.Slot(w.target)) < t.SlotMap.First(split.Into) {
			return
		}
		w.drop(parent)
	}
	w.memory.addPartition()
	w.start(ctx, split.Into, split.Revision)
}

// followHandover continues in the parent after the last change of a merged child.
func (w *watch) followHandover(ctx context.Context, child uint32, handover *store.Change) {
	w.drop(child)
	parent := handover.Into
	switch {
	case w.suspended[parent] == child:
		delete(w.suspended, parent)
		w.start(ctx, parent, w.position.revisions[parent])
	case w.isSinglePartition(): // otherwise the watch follows the parent, or has yet to meet the split that creates it
		w.start(ctx, parent, operations.ResumeRevision(handover))
	}
}

// drop stops following a partition.
func (w *watch) drop(partition uint32) {
	w.stops[partition]()
	delete(w.position.revisions, partition)
	delete(w.responded, partition)
}

// next waits for a poll result, which the caller must release. It fails if the user's permissions change.
func (w *watch) next(ctx context.Context) (pollResult, *connect.Error) {
	for {
		changed := w.service.usersChanged.wait() // subscribe before checking, so that no change is missed
		if err := w.checkUserUnchanged(ctx); err != nil {
			return pollResult{}, err
		}
		select {
		case a := <-w.results:
			if a.ctx.Err() != nil {
				a.release()
				continue // the watched keys have moved, or the partition is suspended
			}
			if a.err == nil {
				a.err = w.checkUserUnchanged(ctx)
			}
			return a, a.err
		case <-changed:
		case <-ctx.Done():
			return pollResult{}, notExecuted("the watch was canceled")
		case <-w.service.stopping:
			return pollResult{}, notExecuted("this node is stopping: resume the watch on another node")
		}
	}
}

// run sends the partitions' changes to the client. While nothing changes it sends heartbeats, but only once every
// partition has responded since the previous one.
func (w *watch) run(ctx context.Context, send func(*kvv1.WatchResponse) error) error {
	if err := send(&kvv1.WatchResponse{ResumeToken: w.position.token()}); err != nil {
		return err
	}
	last := time.Now()
	for {
		a, aerr := w.next(ctx)
		if aerr != nil {
			a.release()
			return aerr
		}
		if a.moved != nil {
			a.release()
			w.followLayout(ctx, a.partition, *a.moved)
			continue
		}
		w.responded[a.partition] = true
		events := w.eventsFrom(ctx, &a)
		heartbeat := len(w.responded) == len(w.position.revisions) && time.Since(last) >= w.heartbeat/2
		if len(events) == 0 && !heartbeat {
			a.release()
			continue
		}
		if heartbeat {
			clear(w.responded)
		}
		last = time.Now()
		err := w.memory.whileSending(func() error { return send(&kvv1.WatchResponse{Events: events, ResumeToken: w.position.token()}) })
		if a.release(); err != nil {
			return err
		}
	}
}

// eventsFrom advances the position and returns the changes that the user is permitted to see.
func (w *watch) eventsFrom(ctx context.Context, a *pollResult) (events []*kvv1.Event) {
	w.position.revisions[a.partition] = a.changes.Revision
	filter := keyFilter{w.user, true}
	for i := range a.changes.Changes {
		c := &a.changes.Changes[i]
		if c.Kind.MovesKeys() {
			if !w.followMove(ctx, a.partition, c) {
				break
			}
			continue
		}
		if kvv1.Event_Kind(c.Kind) != kvv1.Event_KIND_CLEAR && !filter.allows(c.Key, c.Type) {
			continue
		}
		events = append(events, EventOf(a.partition, c))
	}
	return events
}

// followMove handles a split, merge or handover, and reports whether the partition's later changes come next.
func (w *watch) followMove(ctx context.Context, partition uint32, c *store.Change) (proceed bool) {
	_, followsOther := w.position.revisions[c.Into]
	switch {
	case c.Kind == store.ChangeSplit:
		w.followSplit(ctx, partition, c)
	case c.Kind == store.ChangeHandover:
		w.followHandover(ctx, partition, c)
	case followsOther:
		w.stops[partition]()
		w.suspended[partition], w.position.revisions[partition] = c.Into, c.Revision-1
	}
	_, followed := w.position.revisions[partition]
	return followed && w.suspended[partition] == 0
}

// EventOf converts a change in a partition to its form in the API.
func EventOf(partition uint32, c *store.Change) *kvv1.Event {
	e := &kvv1.Event{Kind: kvv1.Event_Kind(c.Kind), Partition: partition, Revision: c.Revision, ValueOmitted: c.Omitted}
	if e.Kind == kvv1.Event_KIND_CLEAR {
		return e
	}
	e.Item = &kvv1.KeyValue{Key: userKey(c.Key)}
	if e.Kind != kvv1.Event_KIND_PUT {
		return e
	}
	e.Item.Version, e.Item.ExpireTime, e.Item.Type = c.Revision, timeOf(c.ExpireAt), kvv1.Type(c.Type)
	if HasValue(e.Item.Type) {
		e.Item.Value = c.Value
		return e
	}
	found, err := operations.DecodeElements(&operations.OpResult{Type: c.Type, Value: c.Value})
	if e.ValueOmitted = c.Omitted || err != nil || found.Next != 0; !e.ValueOmitted {
		e.Item.Elements = elementsOf(found.Elements)
	}
	return e
}
