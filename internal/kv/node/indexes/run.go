package indexes

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
)

// Run implements indexapi.Service.
func (s *Service) Run(caller *indexapi.Caller, kind execute.Kind, name string, args [][]byte, use func(*indexapi.Answer)) error {
	growStack(0)
	r := &round{Service: s, caller: caller, kind: kind, name: name, args: args, began: s.config.Runtime.Clock.Monotonic()}
	r.catalog = s.catalogs.lastSeen(caller.Database)
	err := s.config.retry(func() error {
		t := newTask(s.config, budget.Replies, 0, caller.Client)
		defer t.end()
		var answer *indexapi.Answer
		err := t.withMemory(func() (err error) {
			answer, err = r.attempt(t)
			if errors.Is(err, errStaleCatalog) {
				if r.catalog, _, err = s.catalogs.read(caller); err == nil {
					r.isConfirmed = true
					answer, err = r.attempt(t)
				}
			}
			return err
		})
		if err == nil && answer.Request != nil && answer.Request.Cursor != nil {
			err = s.cursors.keepRest(caller, answer)
		}
		if err == nil {
			r.reply(t, answer, use)
		}
		return err
	})
	s.metrics.observe(time.Duration(s.config.Runtime.Clock.Monotonic()-r.began), err)
	return err
}

// reply passes an answer to the caller, along with the memory for its reply.
func (r *round) reply(t *task, answer *indexapi.Answer, use func(*indexapi.Answer)) {
	if r.caller.ReservesReply {
		t.account.HandOverPart(r.replyBytes)
	}
	use(answer)
	if r.caller.OnReply != nil {
		t.account.HandOverPart(r.replyBytes)
		r.caller.OnReply()
	}
}

// growStack gives a new goroutine the stack that a query needs. Growing it later, with many frames to move, took a tenth of a short query.
//
//go:noinline
func growStack(i int) byte {
	var frame [10 << 10]byte
	return frame[i]
}

// round is a command on its way through the partitions.
type round struct {
	*Service
	caller *indexapi.Caller
	kind   execute.Kind
	name   string
	args   [][]byte
	began  int64 // monotonic

	catalog     *catalog
	isConfirmed bool  // the catalog has been read from its home since the command began
	replyBytes  int64 // the part of the task's memory that is for the reply
}

// prepare parses and authorizes the command.
func (r *round) prepare() (job *execute.Job, err error) {
	d := r.catalog.Lookup(r.name)
	if d == nil {
		err = indexapi.ErrNoIndex
	} else if err = r.caller.Authorize(d); err == nil {
		job, err = execute.NewJob(r.kind, d, r.args)
	}
	if err != nil && !r.isConfirmed {
		return nil, errStaleCatalog
	}
	return job, err
}

// parsingBytes estimates the memory for parsing a command. The words of its query are decoded, folded and stemmed.
func parsingBytes(args [][]byte) int64 {
	const queryCopies = 16
	if len(args) == 0 {
		return 0
	}
	return queryCopies * int64(len(args[0]))
}

func (r *round) attempt(t *task) (*indexapi.Answer, error) {
	t.deadline, t.held = r.began+indexapi.DefaultTimeout.Nanoseconds(), 0 // until the command has been parsed
	if err := t.reserve(parsingBytes(r.args)); err != nil {
		return nil, err
	}
	job, err := r.prepare()
	if err != nil {
		return nil, err
	}
	timeout := indexapi.DefaultTimeout
	if job.Request != nil {
		timeout = cmp.Or(job.Request.Timeout, timeout)
	}
	t.deadline = r.began + timeout.Nanoseconds()
	v, err := r.config.view()
	if err == nil {
		err = t.check()
	}
	if err != nil {
		return nil, err
	}
	q := request{
		kind: r.kind, definition: []byte(job.Definition.Encoded()), tag: r.catalog.stored.Tag(), isConfirmed: r.isConfirmed,
		onStandby: r.caller.OnStandby, layout: v.Keys.Databases, layoutChanges: v.Layout.Count, args: r.args,
		partitions: sharesOf(v, r.caller.Database),
	}
	if q.wantsStatistics = job.NeedsStatistics() && len(q.partitions) > 1; q.wantsStatistics {
		var parts [][]byte
		if parts, err = r.run(t, v, q, job); err == nil {
			q.statistics, err = job.MergeStatistics(parts)
		}
		q.wantsStatistics, q.isConfirmed = false, true // by the home, which was among the partitions
	}
	if err != nil {
		return nil, err
	}
	q.loading = job.FirstLoading(len(q.partitions))
	result, err := r.merge(t, v, q, job)
	for err == nil && result.Unloaded != nil {
		q.loading, q.isConfirmed, t.held = q.loading.Next(result.Unloaded), true, 0
		if err = t.check(); err == nil {
			result, err = r.merge(t, v, q, job)
		}
	}
	return &indexapi.Answer{Job: job, Result: result}, err
}

// merge runs a request in all partitions, and merges their parts.
func (r *round) merge(t *task, v *router.View, q request, job *execute.Job) (*execute.Result, error) {
	parts, err := r.run(t, v, q, job)
	if err != nil {
		return nil, err
	}
	needs, copies := job.MemoryFor(parts), int64(max(r.caller.ReplyCopies, 1))
	if job.Kind == execute.Aggregate {
		return r.mergeAggregation(t, job, parts, needs.Result, copies)
	}
	r.replyBytes = copies * needs.Reply
	if err := t.hold(needs.Result + r.replyBytes); err != nil {
		return nil, err
	}
	return job.Merge(parts, 0)
}

// aggregationCopies is how often an aggregation holds its rows at once: as the input and the output of a step, and as the result.
const aggregationCopies = 3

// mergeAggregation merges with more and more memory, because the size of each step's rows is known only once it has run.
func (r *round) mergeAggregation(t *task, job *execute.Job, parts [][]byte, guess, copies int64) (*execute.Result, error) {
	b := r.config.Budget
	most := largestShare(b) - t.held
	room := max(min(guess, most/2), t.account.Reserved()-t.held)
	for {
		if err := t.reserve(room); err != nil {
			return nil, err
		}
		maxBytes := max(room/aggregationCopies, reserveStep)
		if b.Limit() == 0 {
			maxBytes = most
		}
		result, err := job.Merge(parts, maxBytes)
		switch {
		case errors.Is(err, aggregate.ErrTooLarge) && room < most:
			room = min(4*aggregationCopies*maxBytes, most)
			continue
		case err != nil:
			return nil, err
		}
		size := result.RowBytes()
		r.replyBytes = copies * size
		if job.Request.Cursor != nil {
			r.replyBytes = copies * size / int64(max(len(result.Rows)/max(job.Request.Cursor.Count, 1), 1))
		}
		t.held = size // the parts are garbage now
		t.account.Release(t.account.Reserved() - t.held - r.replyBytes - reserveStep)
		return result, t.hold(r.replyBytes)
	}
}

// sharesOf returns the partitions that have the keys of a database.
func sharesOf(v *router.View, database int) (shares []share) {
	partitions := []uint32{homeOf(v, database)}
	if !v.Keys.Databases.IsSinglePartition(database) {
		partitions = v.Keys.AllPartitions()
	}
	for _, p := range partitions {
		shares = append(shares, share{p, v.SlotMap.Ranges[p]})
	}
	return shares
}

// run returns the parts of all partitions of a request. This node asks for a partition without a leader itself, since its probe then
// waits for the election.
func (r *round) run(t *task, v *router.View, q request, job *execute.Job) (parts [][]byte, err error) {
	self := r.config.Runtime.ID
	var nodes []cluster.NodeID
	led := map[cluster.NodeID][]share{}
	for _, s := range q.partitions {
		leader := cmp.Or(v.Leaders.Leader(s.partition), self)
		if led[leader] = append(led[leader], s); leader != self && !slices.Contains(nodes, leader) {
			nodes = append(nodes, leader)
		}
	}
	calls := make([]peerCall, len(nodes))
	t.usesPeers = t.usesPeers || len(nodes) > 0
	for i, node := range nodes {
		q.partitions, calls[i] = led[node], peerCall{deadline: t.deadline, client: t.client, partitions: led[node]}
		r.peers.start(node, q.encode(), &calls[i])
	}
	if q.partitions = led[self]; len(q.partitions) > 0 {
		parts, err = r.server.serve(t, &q, job)
	}
	for i := 0; i < len(calls) && err == nil; i++ {
		var theirs [][]byte
		if theirs, err = r.peers.await(&calls[i]); err == nil {
			parts, err = append(parts, theirs...), t.hold(int64(cap(calls[i].done.Out.Buf)))
		}
		if err == nil && len(theirs) != len(calls[i].partitions) {
			err = errors.New("another node has answered a search for the wrong partitions")
		}
	}
	for i := range calls {
		calls[i].isUnwanted.Store(true)
	}
	return parts, err
}
